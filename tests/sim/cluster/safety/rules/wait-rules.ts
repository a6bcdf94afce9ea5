// The rule for requests that wait at a leader: each one gets its response by its timeout.
import type { Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import type { CommitWaiter } from '../../parts.ts'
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
}
