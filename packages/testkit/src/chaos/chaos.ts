// `chaos({ seed }, test)`: runs a test under random faults, and reduces a failing run to the faults that cause it.
import { nodeClock, nodePrng } from '@streambus/base/node'
import { checkedInteger, checkOptions } from '../check-options.ts'
import { startBroker, type TestBroker } from '../start-broker.ts'
import { SEED_VARIABLE } from './report.ts'
import { type ChaosRun, type ChaosTarget, runOnce } from './run.ts'
import { type ChaosFault, checkSchedule } from './schedule.ts'
import { search } from './search.ts'

export interface ChaosOptions<Target = TestBroker> {
  /** The seed of the first run; each further run adds 1. `STREAMBUS_TEST_SEED` overrides it. Default: random. */
  readonly seed?: number
  /** The number of test runs, each with different faults. Default: 20, or 1 with `schedule`. */
  readonly runs?: number
  /** Starts a new broker or cluster for each run. Default: `() => startBroker({ memory: true })`. */
  readonly start?: () => Promise<Target>
  /** The exact faults to replay, as printed by a failed run. */
  readonly schedule?: readonly ChaosFault[]
  /** The timeout of one run. Default: 90,000, because a lost response can stall a client for its session timeout. */
  readonly timeoutMs?: number
  /** The time budget for reducing a failure to fewer faults. No further run starts after it. Default: 30,000. */
  readonly shrinkMs?: number
  /** Ends the current run and rejects. Pass the test runner's signal, so that its timeout leaves nothing running. */
  readonly signal?: AbortSignal
}

export interface ChaosResult {
  /** The seed of the first run. */
  readonly seed: number
  readonly runs: number
  /** The faults that were injected, over all runs. */
  readonly injected: readonly ChaosFault[]
}

const OPTIONS = {
  seed: 'any',
  runs: 'any',
  start: 'function',
  schedule: 'array',
  timeoutMs: 'any',
  shrinkMs: 'any',
  signal: 'object'
} as const
const SEED_MAX = 2 ** 32 - 1

/** Rejects with a `ChaosError` if a run fails. The test is called many times, so it must create all of its state. */
export async function chaos<Target extends ChaosTarget = TestBroker>(
  options: ChaosOptions<Target>,
  test: (target: Target, run: ChaosRun) => unknown
): Promise<ChaosResult> {
  if (typeof test !== 'function') throw new TypeError('chaos takes options and a test function')
  checkOptions('chaos', options, OPTIONS)
  const { schedule, signal, start = () => startBroker({ memory: true }) as Promise<never> } = options
  if (schedule !== undefined) checkSchedule(schedule)
  const seed = seedFromEnvironment() ?? checkedInteger('seed', options.seed ?? nodePrng.u32(), 0, SEED_MAX)
  const runs = checkedInteger('runs', options.runs ?? (schedule === undefined ? 20 : 1), 1)
  const timeoutMs = checkedInteger('timeoutMs', options.timeoutMs ?? 90_000, 1)
  const injected = await search({
    seed,
    runs,
    schedule,
    shrinkMs: checkedInteger('shrinkMs', options.shrinkMs ?? 30_000, 0),
    clock: nodeClock,
    run: (runSeed, runSchedule) => runOnce({ seed: runSeed, schedule: runSchedule, timeoutMs, signal, start, test })
  })
  if (injected.length === 0 && schedule?.length !== 0) {
    throw new Error(
      `no fault was injected (seed ${seed}): connect the clients to the broker that the test receives, or raise runs`
    )
  }
  return { seed, runs, injected }
}

function seedFromEnvironment(): number | null {
  const text = process.env[SEED_VARIABLE]?.trim() ?? ''
  return text === '' ? null : checkedInteger(SEED_VARIABLE, /^\d+$/.test(text) ? Number(text) : text, 0, SEED_MAX)
}
