// The queue `reports` of format 11: it keeps unfinished jobs, its schedule skips, and its rate limit is used up.
import assert from 'node:assert/strict'
import { coordinatorOf, withClient } from '@streambus/client'
import { Queue } from '@streambus/client/queue'
import { acquireJobPermitsApi, KEEP_JOBS_SETTING } from '@streambus/protocol'
import { eventually } from '../../tools/wait.ts'
import { printed } from '../support/printed.ts'
import type { Copy } from '../support/share-jobs.ts'

/** The name of the topic and of its share group. */
export const REPORTS = 'reports'

const DAY_MS = 86_400_000
const SCHEDULE = { cron: '* * * * * *', skipIfUnfinished: true }
const TIMEOUT_MS = 20_000

/** Leaves one completed occurrence, and one that waits for the rate limit. */
export async function leaveReports(bootstrap: string): Promise<void> {
  await using queue = new Queue(REPORTS, { bootstrap, deadLetter: false, partitions: 1 })
  await queue.schedule('often', SCHEDULE)
  const completed = Promise.withResolvers()
  const worker = queue.work(() => {}, { rateLimit: { max: 1, per: DAY_MS }, onCompleted: completed.resolve })
  await completed.promise
  await worker.close()
  await eventually(async () => assert.equal((await queue.counts()).ready, 1), TIMEOUT_MS)
}

/** The broker's clock must be less than a day after the fixture was written. */
export async function expectReports(copy: Copy): Promise<void> {
  const { bootstrap } = copy
  const description = await printed(['topic', 'describe', REPORTS, '--bootstrap', bootstrap])
  assert.ok(description.includes(KEEP_JOBS_SETTING))
  await using queue = new Queue(REPORTS, { bootstrap })
  assert.partialDeepStrictEqual(await queue.schedules(), [SCHEDULE])
  await copy.advanceTime(5_000)
  assert.equal((await queue.counts()).ready, 1, 'the later occurrences are skipped')
  const request = { groupId: REPORTS, count: 1, limit: 1, windowMs: DAY_MS }
  const { count, errorCode } = await withClient({ bootstrap, clientId: 'formats' }, async cluster =>
    (await coordinatorOf(cluster, REPORTS)).send(acquireJobPermitsApi, request)
  )
  assert.deepEqual([count, errorCode], [0, 0])
}
