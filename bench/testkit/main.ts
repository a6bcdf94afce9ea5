// Measures the testkit against its targets (`npm run bench testkit`).
import { exitWithUsage, parseOptions } from '../../tools/script-options.ts'
import { measure, SCENARIOS } from './measure.ts'

const NAMES = SCENARIOS.map(({ name }) => name)
const USAGE = `usage: npm run bench testkit -- [--repeats N] [--only NAME]

  --repeats N  runs of each scenario, after one that loads the modules (default 20)
  --only NAME  one of: ${NAMES.join(', ')}`

const { values } = parseOptions(USAGE, {
  options: { repeats: { type: 'string', default: '20' }, only: { type: 'string' } }
})
const repeats = Number(values.repeats)
if (!Number.isSafeInteger(repeats) || repeats < 1) exitWithUsage(USAGE, '--repeats must be a positive integer')
if (values.only !== undefined && !NAMES.includes(values.only)) exitWithUsage(USAGE, `unknown scenario ${values.only}`)

const sorted = (numbers: number[]): number[] => numbers.toSorted((a, b) => a - b)
const median = (numbers: number[]): number => numbers[Math.floor(numbers.length / 2)] ?? Number.NaN
const text = (ms = Number.NaN): string => ms.toFixed(1)

console.log(
  '| scenario | median (min–max), ms | second run, ms | median CPU time, ms | target, ms |\n|---|---|---|---|---|'
)
for (const scenario of SCENARIOS) {
  const { name, targetMs } = scenario
  if (values.only !== undefined && values.only !== name) continue
  const samples = await measure(scenario, repeats)
  const wall = sorted(samples.map(({ wallMs }) => wallMs))
  const cpuMs = median(sorted(samples.map(({ cpuMs: ms }) => ms)))
  const range = `${text(median(wall))} (${text(wall[0])}–${text(wall.at(-1))})`
  const target = targetMs === null ? '' : `${targetMs}: ${median(wall) < targetMs ? 'met' : 'missed'}`
  console.log(`| ${name} | ${range} | ${text(samples[0]?.wallMs)} | ${text(cpuMs)} | ${target} |`)
}
