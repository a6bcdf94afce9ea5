// The rate limit of a queue on five brokers.
import { alterShareOffsets, HandlerSlices, RateLimiter } from '@streambus/client'
import { sleep } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { clientOf } from './workloads/queues/workers.ts'

const FIVE = { brokers: 5, settings: { 'offsets.topic.num.partitions': '1' } }
const LIMIT = { groupId: 'workers', limit: 20, windowMs: 10_000 }
const PERMIT_LIFETIME_MS = 500

async function createGroup(cluster: SimCluster): Promise<void> {
  await cluster.admin.createTopic({ name: 'jobs', assignment: [[1, 2, 3]] })
  const offsets = [{ topic: 'jobs', partition: 0, offset: 0 }]
  await alterShareOffsets(clientOf(cluster.session(), cluster.ids), LIMIT.groupId, offsets)
  await cluster.healed()
}

/** A worker's limiter. `block` delays its next time slice, as a CPU-bound handler does. */
function newWorker(cluster: SimCluster) {
  const client = clientOf(cluster.session(), cluster.ids)
  const { clock } = client
  let blockEnd = Promise.resolve()
  const nextTurn = (run: () => void): void => void clock.after(1, () => void blockEnd.then(run))
  const slices = new HandlerSlices({ ...clock, monotonicMs: () => clock.monotonicMs(), nextTurn })
  const prng = { u32: () => 0, bytes: (count: number) => new Uint8Array(count) }
  const limiter = new RateLimiter({ ...LIMIT, cluster: client, prng, slices, onRetry: () => client.forget() })
  const block = (durationMs: number): void => {
    blockEnd = sleep(clock, durationMs)
  }
  /** Resolves to the start times of the jobs. */
  const run = (length: number, handler = (_index: number): void => {}): Promise<number[]> =>
    Promise.all(
      Array.from({ length }, async (_, index) => {
        await limiter.acquire(new AbortController().signal)
        handler(index)
        return clock.wallMs()
      })
    )
  return { limiter, block, run }
}

function mostStartsInWindow(times: readonly number[]): number {
  const lengthMs = LIMIT.windowMs - PERMIT_LIFETIME_MS
  return Math.max(...times.map(fromMs => times.filter(ms => ms >= fromMs && ms < fromMs + lengthMs).length))
}

test('three workers stay within the limit while each broker loses power', () =>
  withSimCluster(FIVE, async cluster => {
    await createGroup(cluster)
    const runs = [1, 2, 3].map(() => newWorker(cluster).run(50))
    for (const id of cluster.ids) {
      await cluster.stop('power', id)
      await cluster.sleep(7000)
      cluster.start(id)
      await cluster.healed()
    }
    // A failover can delay a response, whose first permit never expires.
    const excess = mostStartsInWindow((await Promise.all(runs)).flat()) - LIMIT.limit
    expect(excess).toBeGreaterThanOrEqual(0)
    expect(excess).toBeLessThanOrEqual(runs.length)
  }))

test('permits that a CPU-bound job has delayed do not add to the next window', () =>
  withSimCluster(FIVE, async cluster => {
    await createGroup(cluster)
    const { block, run } = newWorker(cluster)
    const times = await run(60, index => index === 22 && block(LIMIT.windowMs))
    expect(mostStartsInWindow(times)).toBe(LIMIT.limit)
  }))

test('a rate limit requires metadata.version 29', () => {
  const cluster = new SimCluster(FIVE)
  for (const machine of cluster.machines.values()) machine.maxVersion = 3
  return cluster.run(async () => {
    await createGroup(cluster)
    const reason = { code: 'UNSUPPORTED', message: expect.stringContaining('metadata.version=29') }
    expect(await Promise.allSettled([newWorker(cluster).limiter.checkSupport()])).toMatchObject([{ reason }])
  })
})
