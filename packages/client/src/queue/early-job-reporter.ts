// Reports once that a worker's group ignores delays, when a job arrives before it is due.
import { DELAY_HEADER } from '@streambus/protocol'
import { describeConfigs } from '../admin/configs.ts'
import type { Delivery } from '../share/delivery.ts'
import { QueueError } from './errors.ts'
import { isDenied } from './explain.ts'
import { DELAY_SETTING } from './group-settings.ts'
import { CLOCK, type QueueClient } from './queue-client.ts'

/** A job also looks early if the broker's clock is ahead, so the setting is read, at most this often. */
const CHECK_MS = 30_000

export function earlyJobReporter(
  client: QueueClient,
  groupId: string,
  report: (error: Error) => void
): (delivery: Delivery) => void {
  let nextCheckMs = Number.NEGATIVE_INFINITY
  const check = async ({ partition, offset }: Delivery, earlyMs: number): Promise<void> => {
    let cause = `group ${groupId} does not have ${DELAY_SETTING}=true`
    try {
      const configs = await describeConfigs(await client.cluster.any(), { type: 'group', name: groupId })
      if (configs.get(DELAY_SETTING)?.value?.toLowerCase() === 'true') return
    } catch (error) {
      if (!isDenied(error)) return
      cause += ", or the broker's clock is ahead"
    }
    if (nextCheckMs === Number.POSITIVE_INFINITY) return
    nextCheckMs = Number.POSITIVE_INFINITY
    const fact = `job ${partition}:${offset} was delivered ${earlyMs} ms before it is due, because ${cause}`
    report(new QueueError('DELAYS_DISABLED', `${fact}; set the queue up with delays: true`))
  }
  return delivery => {
    const header = delivery.headers.findLast(({ key }) => key === DELAY_HEADER)
    if (header === undefined || CLOCK.monotonicMs() < nextCheckMs) return
    const earlyMs = delivery.timestamp + Number(header.value?.toString()) - CLOCK.wallMs()
    if (Number.isNaN(earlyMs) || earlyMs <= 0) return
    nextCheckMs = CLOCK.monotonicMs() + CHECK_MS
    void check(delivery, earlyMs)
  }
}
