// `npm run test:long ageing`: after a year with moving clocks, a broker is as small and fast as after a month.
// oxlint-disable-next-line import/no-unassigned-import -- it must replace the clock before the clients are loaded
import './time-machine.ts'
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { temporaryDirectory } from '../../../bench/temporary-directory.ts'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { withCleanup } from '../../faults/durability/cleanup.ts'
import { runLaptop } from './laptop.ts'
import { Levels } from './levels.ts'
import { TimeMachine } from './time-machine.ts'
import { Year } from './year.ts'

const USAGE = `usage: npm run test:long ageing -- [options]

Moves the clocks of real brokers through a year of a small company, and of a laptop. A ledger verifies the records.
From day 30 on, no size or count may grow by more than 10 %, and no duration by more than 50 %, apart from small
allowances.

  --days N      default 365; with fewer than 60, only the records are verified
  --step-ms N   the clock's step on one day, so that periodic tasks run as often as in real time (default 5000; 0: none)
  --only NAME   company or laptop`

const FIRST_JUDGED_DAY = 30

const { values } = parseOptions(USAGE, {
  options: {
    days: { type: 'string', default: '365' },
    'step-ms': { type: 'string', default: '5000' },
    only: { type: 'string' }
  }
})
const [days, stepMs, only] = [Number(values.days), Number(values['step-ms']), values.only]
if (!(Number.isSafeInteger(days) && days > 0 && stepMs >= 0))
  exitWithUsage(USAGE, '--days and --step-ms must be numbers')
if (![undefined, 'company', 'laptop'].includes(only)) exitWithUsage(USAGE, `unknown profile ${only}`)

// A broker that runs from its sources needs so much memory that it would hide growth.
execFileSync(process.execPath, [path.join(import.meta.dirname, '../../../tools/setup.mjs'), '--quiet', '--bundle'])
const directory = temporaryDirectory('ageing')
const levels = new Levels(path.join(directory, 'samples.jsonl'))
const isJudged = days >= 2 * FIRST_JUDGED_DAY
console.log(`the brokers' logs and the samples are in ${directory}`)
const options = { days, stepMs, hasBurst: isJudged, directory, levels, time: await TimeMachine.start(directory) }
if (only !== 'company') await withCleanup(cleanup => runLaptop({ ...options, cleanup }))
if (only !== 'laptop') await withCleanup(cleanup => new Year({ ...options, cleanup }).run())
if (isJudged) levels.judge(FIRST_JUDGED_DAY, days)
else console.log('SKIPPED the checks of growth and the burst of clients')
const isPassed = levels.failures.size === 0
console.log(isPassed ? 'PASSED' : `FAILED: ${[...levels.failures].join('; ')}`)
process.exit(isPassed ? 0 : 1)
