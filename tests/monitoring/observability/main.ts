// Checks metrics, dashboards and alerts with a real Prometheus and Alertmanager (`npm run test:long observability`).
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { suppressWarnings } from '../../../tools/drill/warnings.ts'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { checkAlerts, whyNotAlerts } from './alerts/check-alerts.ts'
import { checkStarter } from './alerts/check-starter.ts'
import { checkWholeLoad, whyNotLoad } from './load/whole-load.ts'
import { checkPanels, whyNotPanels } from './panels/check-panels.ts'

interface Part {
  readonly name: string
  readonly what: string
  readonly whyNot: () => string | null
  readonly run: (options: { readonly say: (line: string) => void; readonly folder: string }) => Promise<string[]>
}

const USAGE = `usage: npm run test:long observability -- [tally | panels | starter | alerts [WORD…]]

Needs Prometheus and Alertmanager. Without an argument, all parts run.

  tally    counters equal an independent tally
  panels   panels and recording rules have data
  starter  the starter alerts and dashboard work without other rules
  alerts   the alerts of the full set fire and resolve; WORD selects the scenarios whose name contains it`

const [wanted, ...words] = parseOptions(USAGE, { allowPositionals: true }).positionals
// KafkaJS sets timers in the past.
suppressWarnings(new Set(['TimeoutNegativeWarning']))
const parts: readonly Part[] = [
  { name: 'tally', what: 'counters equal an independent tally', whyNot: whyNotLoad, run: checkWholeLoad },
  {
    name: 'panels',
    what: 'panels and recording rules have data',
    whyNot: whyNotPanels,
    run: checkPanels
  },
  { name: 'starter', what: 'the starter set works without other rules', whyNot: whyNotAlerts, run: checkStarter },
  {
    name: 'alerts',
    what: 'alerts that can be provoked fire and resolve',
    whyNot: whyNotAlerts,
    run: options => checkAlerts({ ...options, words })
  }
]
const chosen = parts.filter(({ name }) => wanted === undefined || name === wanted)
if (chosen.length === 0) exitWithUsage(USAGE)

const home = tempDir('observability')
let problems = 0
let checked = 0
for (const part of chosen) {
  const found = await check(part)
  problems += found ?? 0
  checked += found === null ? 0 : 1
}
home.remove()
if (checked > 0) {
  console.log(problems === 0 ? '\nall as it must be' : `\n${problems} problems`)
  process.exitCode = problems === 0 ? 0 : 1
} else if (chosen.length > 0) console.log('\nnothing was checked')
// A KafkaJS consumer whose broker is gone may restart itself forever.
process.exit()

/** Returns the number of problems, or null if the part cannot run on this machine. */
async function check({ name, what, whyNot, run }: Part): Promise<number | null> {
  const reason = whyNot()
  if (reason !== null) {
    console.log(`SKIP  ${name}: ${reason}`)
    return null
  }
  console.log(`${name}: ${what}`)
  const beganMs = performance.now()
  const seconds = (): string => `${((performance.now() - beganMs) / 1000).toFixed(0)} s`
  const folder = path.join(home.path, name)
  fs.mkdirSync(folder)
  const found = await run({ say: line => console.log(`  ${seconds().padStart(6)}  ${line}`), folder })
  for (const problem of found) console.log(`FAIL  ${problem}`)
  console.log(`${found.length === 0 ? 'ok   ' : 'FAIL '} ${name}, ${seconds()}`)
  return found.length
}
