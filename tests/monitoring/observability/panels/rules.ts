// Reads the recording rules, and checks that each has recorded a value in Prometheus.
import fs from 'node:fs'
import { parse, stringify } from 'yaml'
import { finiteValues } from './answers.ts'
import { CAN_BE_NAN } from './exceptions.ts'
import { prometheusAt } from './query/prometheus.ts'
import type { DataSource } from './query/series.ts'

type Labels = Readonly<Record<string, string>>

export interface Recording {
  readonly name: string
  readonly expr: string
  /** Selects only this rule's series, even if other rules record the same name. */
  readonly selector: string
}

interface RuleFile {
  readonly groups: readonly {
    readonly name: string
    readonly interval?: string
    readonly rules: readonly { readonly record?: string; readonly expr: string; readonly labels?: Labels }[]
  }[]
}

export function readRecordings(file: string): Recording[] {
  return recordingsOf(fs.readFileSync(file, 'utf8'))
}

export function recordingsOf(text: string): Recording[] {
  const { groups } = parse(text) as RuleFile
  const all = groups.flatMap(({ rules }) =>
    rules.flatMap(({ record: name, expr, labels = {} }) => (name === undefined ? [] : [{ name, expr, labels }]))
  )
  return all.map(rule => {
    const others = all.filter(other => other !== rule && other.name === rule.name)
    return { name: rule.name, expr: rule.expr, selector: selectorOf(rule, others) }
  })
}

function selectorOf(
  { name, labels }: { readonly name: string; readonly labels: Labels },
  others: readonly { readonly labels: Labels }[]
): string {
  const own = Object.entries(labels).map(([label, value]) => `${label}="${value}"`)
  const foreign = others.flatMap(other => Object.entries(other.labels).filter(([label]) => !(label in labels)))
  const matchers = [...own, ...foreign.map(([label, value]) => `${label}!="${value}"`)]
  return matchers.length === 0 ? name : `${name}{${matchers.join(',')}}`
}

/**
 * Copies the rules without their group intervals, so that the test's short evaluation interval applies instead of up to
 * five minutes.
 */
export function writeWithoutIntervals(file: string, target: string): void {
  const { groups } = parse(fs.readFileSync(file, 'utf8')) as RuleFile
  const hurried = groups.map(({ name, rules }) => ({ name, rules }))
  fs.writeFileSync(target, stringify({ groups: hurried }, { lineWidth: 0 }))
}

/** One message for each rule that has recorded no series, or unexpectedly no finite value. */
export async function recordingProblems(options: {
  readonly prometheusUrl: string
  readonly ruleFile: string
}): Promise<string[]> {
  const problems = await lackingRecordings(prometheusAt(options.prometheusUrl), readRecordings(options.ruleFile))
  return [...problems].map(([selector, problem]) => `${selector}: ${problem}`)
}

/** The problem of each rule that lacks data, by the rule's selector. */
export async function lackingRecordings(
  prometheus: DataSource,
  rules: readonly Recording[]
): Promise<Map<string, string>> {
  const nowMs = Date.now()
  const problems = new Map<string, string>()
  for (const { name, selector, expr } of rules) {
    const result = await prometheus.instant(selector, { fromMs: nowMs, toMs: nowMs, stepMs: 1000 })
    if (result.series.length === 0) problems.set(selector, `no data: ${expr}`)
    else if (finiteValues(result).length === 0 && !(name in CAN_BE_NAN)) problems.set(selector, `no number: ${expr}`)
  }
  return problems
}
