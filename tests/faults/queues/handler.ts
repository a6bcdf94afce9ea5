// Starts a `streambus/queue` worker whose handler runs the generated jobs, and records when each starts and succeeds.
import { type Job, type Queue, RejectError, RetryError, type Worker } from '@streambus/client/queue'
import { sleep } from '@streambus/wire-client'
import type { Session } from '../safety/session.ts'
import type { Position, Recorder } from './events.ts'
import type { Group } from './groups.ts'
import { durationMsOf, errorTextOf, type JobData, type Outcome, outcomeOf } from './jobs.ts'

const RETRY_DELAY_MS_MAX = 3_000

export interface WorkerContext extends Pick<Session, 'clock' | 'random'> {
  readonly group: Group
  readonly record: Recorder
}

/** Runs one attempt. Like many real handlers, it continues after the worker has lost the lock. */
export async function attempt(
  context: WorkerContext,
  { partition, offset }: Position,
  data: JobData
): Promise<Outcome> {
  const { clock, random, group, record } = context
  const job = { groupId: group.id, partition, offset }
  record({ kind: 'started', ...job, atMs: clock.wallMs() })
  await sleep(clock, durationMsOf(data, group, random))
  const outcome = outcomeOf(data, group.hasDeadLetters, random)
  if (outcome === 'accept') record({ kind: 'handled', ...job, atMs: clock.wallMs() })
  return outcome
}

/** A real stack has the path of the checkout, which would change the sizes of requests and so the run of a seed. */
function withFixedStack(error: Error): Error {
  return Object.assign(error, { stack: `${error.name}: ${error.message}\n    at handle` })
}

/** Rejects with the worker's fatal error. */
export function work(queue: Queue<JobData>, context: WorkerContext, concurrency: number): Worker {
  const { clock, random, group } = context
  const handle = async (job: Job<JobData>): Promise<void> => {
    const outcome = await attempt(context, job, job.data)
    if (outcome === 'accept') return
    if (outcome === 'reject') throw withFixedStack(new RejectError(errorTextOf(job)))
    if (!group.usesRetryError || random.chance(0.7)) throw withFixedStack(new Error(errorTextOf(job)))
    const delay = random.between(0, RETRY_DELAY_MS_MAX)
    throw new RetryError(random.chance(0.5) ? { delay } : { runAt: clock.wallMs() + delay })
  }
  const rateLimit =
    group.rateLimit && (group.otherRateLimit && random.chance(0.5) ? group.otherRateLimit : group.rateLimit)
  return queue.work(handle, { concurrency, rateLimit: rateLimit ?? undefined, onFailed() {} })
}
