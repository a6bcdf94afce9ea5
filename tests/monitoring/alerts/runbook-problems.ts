// Checks runbooks for missing sections, and for metrics, log events, drills and files that do not exist.
import fs from 'node:fs'
import path from 'node:path'
import type { Scenario } from '../../../tools/drill/scenario.ts'
import { type AlertRule, checkPromql, type SeriesTable } from '../../../tools/promql/index.ts'

const SECTIONS = ['Meaning', 'Impact', 'Diagnosis', 'Mitigation']
const FENCE = /```(\w+)\n(.*?)\n```/gs

export interface Runbook {
  readonly name: string
  readonly text: string
  /** The rules of the runbook's alert, one per severity. */
  readonly rules: readonly AlertRule[]
}

export interface RunbookContext {
  readonly known: SeriesTable
  readonly events: ReadonlySet<string>
  readonly drills: readonly Pick<Scenario, 'name' | 'needs'>[]
  /** The file names in the runbook's directory. */
  readonly files: ReadonlySet<string>
}

/** Checks a runbook's text. runbooks.test.ts also runs its commands and requests its URLs. */
export function runbookProblems(runbook: Runbook, { known, events, drills, files }: RunbookContext): string[] {
  const { name, text } = runbook
  const problems = [...formProblems(runbook)]
  for (const line of fences(text, 'promql')) {
    problems.push(...checkPromql(line, { known, bareCounters: true }).map(problem => `${line}: ${problem}`))
  }
  const missing = (what: string, pattern: RegExp, have: ReadonlySet<string>): void => {
    const named = [...text.matchAll(pattern)].map(([, word = '']) => word)
    problems.push(...named.filter(word => !have.has(word)).map(word => `there is no ${what} ${word}`))
  }
  missing('event', /event="(\w+)"/g, events)
  problems.push(...drillProblems(text, drills))
  missing('file', /\]\(([\w.]+\.md)/g, files)
  return problems.map(problem => `${name}: ${problem}`)
}

/** Finds commands that name an unknown drill or lack a required option. */
export function drillProblems(text: string, drills: RunbookContext['drills']): string[] {
  return [...text.matchAll(/npm run drill -- ([\w-]+)([^`\n]*)/g)].flatMap(([command, name = '', options = '']) => {
    if (name === 'list') return []
    const drill = drills.find(known => known.name === name)
    if (drill === undefined) return [`there is no drill ${name}`]
    const missing = drill.needs.filter(option => !new RegExp(`--${option} \\S`).test(options))
    return missing.map(option => `${command} lacks --${option}`)
  })
}

/** The lines of all fenced code blocks in the language `kind`. */
export function fences(text: string, kind: string): string[] {
  return [...text.matchAll(FENCE)].filter(([, of]) => of === kind).flatMap(([, , code = '']) => code.split('\n'))
}

function formProblems({ name, text, rules }: Runbook): string[] {
  const problems: string[] = []
  const severities = rules.map(({ labels, for: waits }) => `**${labels['severity']}** after ${waits}`).join(', ')
  if (!text.startsWith(`# ${name}\n\n${severities}\n`)) problems.push(`begins with its name and '${severities}'`)
  const sections = [...text.matchAll(/^## (.*)$/gm)].map(([, title]) => title)
  if (sections.join() !== SECTIONS.join()) problems.push(`has the sections ${sections.join(', ')}`)
  return problems
}

/** Names of events that the broker can log: `event: 'x'` somewhere below packages. */
export function loggedEvents(root: string): Set<string> {
  const events = new Set<string>()
  const packages = path.join(root, 'packages')
  for (const entry of fs.readdirSync(packages, { recursive: true, encoding: 'utf8' })) {
    if (!/^[\w-]+\/src\/.*\.ts$/.test(entry)) continue
    const text = fs.readFileSync(path.join(packages, entry), 'utf8')
    for (const [, event = ''] of text.matchAll(/event: '(\w+)'/g)) events.add(event)
  }
  return events
}
