// Checks that starting and stopping test brokers leaks no memory or handles (`npm run test:long leaks`).
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { KINDS, type Kind, runCycles } from './cycles.ts'

/** V8's optimized code and type feedback still grow a little after hundreds of cycles. */
const BYTES_PER_CYCLE_MAX = 2_048
/** In a shorter run, that growth hides any small leak. */
const CYCLES_FOR_BYTES_MIN = 1_000

const USAGE = `usage: npm run test:long leaks -- [--cycles N] [--only KIND]

  --cycles N   cycles of each kind (default 1000); memory growth is checked from ${CYCLES_FOR_BYTES_MIN} cycles on
  --only KIND  one of: ${Object.keys(KINDS).join(', ')}`

const { values } = parseOptions(USAGE, {
  options: { cycles: { type: 'string', default: '1000' }, only: { type: 'string' } }
})
const cycles = Number(values.cycles)
if (!Number.isSafeInteger(cycles) || cycles < 2) exitWithUsage(USAGE, '--cycles must be an integer of at least 2')
const kinds = (Object.keys(KINDS) as Kind[]).filter(kind => kind === (values.only ?? kind))
if (kinds.length === 0) exitWithUsage(USAGE, `unknown kind ${values.only}`)

for (const kind of kinds) {
  const { brokers, handles, descriptors, bytesPerCycle } = await runCycles(kind, cycles)
  const isGrowing = cycles >= CYCLES_FOR_BYTES_MIN && bytesPerCycle > BYTES_PER_CYCLE_MAX
  const isPassed = brokers === 0 && handles.length === 0 && (descriptors ?? 0) <= 0 && !isGrowing
  console.log(
    `${isPassed ? 'ok' : 'FAIL'}: ${kind}, ${cycles} cycles; reachable brokers: ${brokers}; ` +
      `handles: ${handles.join(', ') || 'none'}; new file descriptors: ${descriptors ?? 'unknown'}; ` +
      `memory growth: ${bytesPerCycle} bytes per cycle`
  )
  if (!isPassed) process.exitCode = 1
}
