// The rules for requests that wait at a leader: each one gets its response by its timeout, or when the epoch ends.

import { inspect } from 'node:util'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { CommitWaiter } from '../../parts.ts'
import { PRODUCE_VERSION } from '../workload.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

/** The broker looks for expired requests a few times a second. */
const LATE_MS_MAX = 600

export function watchWaits({ replication: { clock }, machine, check }: WatchedBroker, leadership: Leadership): void {
  const { replica } = leadership
  const within = (limitMs: number, what: string, waiter: CommitWaiter): CommitWaiter => {
    if (!machine.isServing) return waiter
    const problem = (): string => `${what} of ${replica.topic}-${replica.index} hangs on ${nameOf(machine.id)}`
    const timer = clock.after(limitMs, () => check(() => holds(!machine.isServing, 'NO_RESPONSE', problem)))
    return {
      committed() {
        timer.cancel()
        waiter.committed()
      },
      failed(error) {
        timer.cancel()
        waiter.failed(error)
      }
    }
  }
  intercept(leadership, 'whenCommitted', (wait, appended, timeoutMs, waiter) => {
    const limitMs = appended.lastOffset < replica.highWatermark ? 0 : timeoutMs + LATE_MS_MAX
    wait(appended, timeoutMs, within(limitMs, 'a write', waiter))
  })
  intercept(leadership, 'whenAllCommitted', (wait, timeoutMs, waiter) =>
    wait(timeoutMs, within(timeoutMs + LATE_MS_MAX, 'a read', waiter))
  )
  intercept(leadership, 'whenLogStartReplicated', (wait, deadlineMs, waiter) =>
    wait(deadlineMs, within(Math.max(0, deadlineMs - clock.monotonicMs()) + LATE_MS_MAX, 'a deletion', waiter))
  )
  intercept(leadership, 'end', (end, error) => {
    const results = requestsAround(leadership, () => end(error))
    const expect = (result: unknown): void =>
      check(() => holds(result === error, 'DEPOSED', () => `${nameOf(machine.id)} responds with ${inspect(result)}`))
    for (const result of results) result.then(expect, expect)
  })
}

/** Starts requests that race `end`, which ends the leader epoch: a large append before it, and others after it. */
function requestsAround(leadership: Leadership, end: () => void): Promise<unknown>[] {
  const { clock, log } = leadership.replica
  const builder = new RecordBatchBuilder()
  builder.append({ key: Buffer.from('late'), value: null, timestamp: clock.wallMs() })
  const append = leadership.appendLarge(builder.build(), PRODUCE_VERSION)
  end()
  const waiting = (wait: (waiter: CommitWaiter) => void): Promise<unknown> =>
    new Promise(resolve => {
      wait({ committed: () => resolve('NONE'), failed: resolve })
      resolve('nothing')
    })
  const lastOffset = log.logEndOffset
  const appended = { isDuplicate: false, baseOffset: lastOffset, lastOffset, logAppendTimeMs: -1 }
  return [
    append,
    waiting(waiter => leadership.whenCommitted(appended, 0, waiter)),
    waiting(waiter => leadership.whenAllCommitted(0, waiter)),
    waiting(waiter => leadership.whenLogStartReplicated(0, waiter))
  ]
}
