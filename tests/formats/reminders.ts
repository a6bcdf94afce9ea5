// The queue `reminders` of format 8: a schedule, a job id, a distant due time, a retry time and a cancelled job.
import assert from 'node:assert/strict'
import { Queue, RetryError } from '@streambus/client/queue'
import { eventually } from '../../tools/wait.ts'
import { printed } from '../support/printed.ts'
import type { Copy } from '../support/share-jobs.ts'

/** The name of the topic and of its share group. */
export const REMINDERS = 'reminders'

const DAY_MS = 86_400_000
const [RETRY_MS, DUE_MS, OCCURRENCE_MS] = [10 * DAY_MS, 100 * DAY_MS, 200 * DAY_MS]
const TIMEOUT_MS = 20_000

/** A yearly schedule that first occurs about 200 days after `writtenMs`. */
function scheduleOf(writtenMs: number) {
  const date = new Date(writtenMs + OCCURRENCE_MS)
  const cron = `0 9 15 ${date.getUTCMonth() + 1} *`
  return {
    options: { cron, timeZone: 'Etc/GMT-9', data: 'scheduled', key: 'k', headers: { origin: 'formats' } },
    nextRunAt: new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth(), 15))
  }
}

/** Resolves with the time from which the due times are counted. */
export async function leaveReminders(bootstrap: string): Promise<number> {
  await printed(['topic', 'create', REMINDERS, '--partitions', '1', '-c', 'retention.ms=-1', '--bootstrap', bootstrap])
  const writtenMs = Date.now()
  await using queue = new Queue<string>(REMINDERS, { bootstrap, deadLetter: false })
  await queue.schedule('yearly', scheduleOf(writtenMs).options)
  for (const id of ['completed', 'retried']) await queue.add(id, { id })
  for (const id of ['distant', 'cancelled']) await queue.add(id, { id, runAt: writtenMs + DUE_MS })
  assert.equal(await queue.cancel('cancelled'), true)
  queue.work(({ id }) => {
    if (id === 'retried') throw new RetryError({ runAt: writtenMs + RETRY_MS })
  })
  await eventually(() => expectJobStates(queue, writtenMs), TIMEOUT_MS)
  return writtenMs
}

/** The broker's clock must be less than a day after `writtenMs`. */
export async function expectReminders(copy: Copy, writtenMs: number): Promise<void> {
  await using queue = new Queue<string>(REMINDERS, { bootstrap: copy.bootstrap })
  const { options, nextRunAt } = scheduleOf(writtenMs)
  assert.partialDeepStrictEqual(await queue.schedules(), [{ name: 'yearly', ...options, nextRunAt, error: null }])
  await expectJobStates(queue, writtenMs)
  for (const [offset, id] of ['completed', 'retried', 'distant', 'cancelled'].entries())
    assert.partialDeepStrictEqual(await queue.add('again', { id }), { offset, isDuplicate: true })
  await copy.advanceTime(300 * DAY_MS)
  const runs: string[] = []
  queue.work(({ id, data, attempt }) => void runs.push(`${id} ${data} #${attempt}`))
  await eventually(async () => assert.ok(Object.values(await queue.counts()).every(count => count === 0)), TIMEOUT_MS)
  const occurrence = `yearly@${nextRunAt.toISOString()} scheduled #1`
  assert.deepEqual(runs.toSorted(), ['distant distant #1', 'retried retried #1', occurrence])
}

async function expectJobStates(queue: Queue<string>, writtenMs: number): Promise<void> {
  assert.deepEqual([await queue.getJob('completed'), await queue.getJob('cancelled')], [null, null])
  for (const [id, afterMs] of Object.entries({ retried: RETRY_MS, distant: DUE_MS })) {
    const runAt = (await queue.getJob(id))?.runAt ?? 0
    // The broker may add the request's latency to the time.
    assert.ok(Math.abs(runAt - writtenMs - afterMs) < TIMEOUT_MS, `job ${id} waits until ${runAt}`)
  }
}
