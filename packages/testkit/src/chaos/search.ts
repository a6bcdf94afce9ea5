// Runs a test under the fault schedules of consecutive seeds, and minimizes the first schedule that makes it fail.
import type { Clock } from '@streambus/base'
import { ChaosError } from './report.ts'
import { type ChaosFault, scheduleOf } from './schedule.ts'
import { shrink } from './shrink.ts'

export interface RunOutcome {
  /** The injected faults, in order. */
  readonly injected: readonly ChaosFault[]
  readonly failure: { readonly error: unknown; readonly isTimeout: boolean } | null
}

export interface SearchPlan {
  readonly seed: number
  readonly runs: number
  readonly shrinkMs: number
  /** A fixed schedule, which replaces the generated schedules and is not shrunk. */
  readonly schedule: readonly ChaosFault[] | undefined
  readonly clock: Clock
  run(seed: number, schedule: readonly ChaosFault[]): Promise<RunOutcome>
}

/** Returns the faults of all runs if they pass, and throws a ChaosError otherwise. */
export async function search(plan: SearchPlan): Promise<ChaosFault[]> {
  const injectedFaults: ChaosFault[] = []
  for (let index = 0; index < plan.runs; index++) {
    const seed = (plan.seed + index) >>> 0
    const { injected, failure } = await plan.run(seed, plan.schedule ?? scheduleOf(seed))
    if (failure !== null) throw await shrinkAndReport(plan, { seed, injected, failure })
    injectedFaults.push(...injected)
  }
  return injectedFaults
}

async function shrinkAndReport(
  { run, clock, shrinkMs, schedule }: SearchPlan,
  failedRun: { readonly seed: number; readonly failure: NonNullable<RunOutcome['failure']> } & Pick<
    RunOutcome,
    'injected'
  >
): Promise<ChaosError> {
  const { seed, injected, failure } = failedRun
  const report = { seed, injected: injected.length, faults: injected, isReproduced: false, cause: failure.error }
  if (schedule !== undefined || injected.length === 0) return new ChaosError({ ...report, shrinking: 'replay' })
  const deadlineMs = clock.monotonicMs() + shrinkMs
  const baseline = (await run(seed, [])).failure
  if (baseline !== null) return new ChaosError({ ...report, faults: [], shrinking: 'complete', cause: baseline.error })
  let isReproduced = false
  const attempt = async (faults: readonly ChaosFault[]): Promise<RunOutcome['injected'] | null> => {
    const outcome = await run(seed, faults)
    // Two failures match if both or neither are timeouts. Their messages vary too much to be compared.
    if (outcome.failure?.isTimeout !== failure.isTimeout) return null
    isReproduced = true
    return outcome.injected
  }
  const hasBudget = (): boolean => clock.monotonicMs() < deadlineMs
  const { faults, isMinimal } = await shrink(injected, { attempt, hasBudget })
  const isUnconfirmed = !isReproduced && hasBudget() && (await attempt(faults)) === null
  return new ChaosError({
    ...report,
    faults,
    shrinking: isMinimal ? 'complete' : 'incomplete',
    isReproduced: !isUnconfirmed
  })
}
