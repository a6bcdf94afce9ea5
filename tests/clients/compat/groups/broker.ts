// Starts a broker with short group timeouts for the consumer group scenarios.
import { environmentOf, SpawnedBroker, type SpawnOptions } from '@streambus/testkit'

/** No initial rebalance delay, and a 6 s session timeout. Kafka needs the same settings (SCENARIOS.md). */
const GROUP_CONFIG: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.session.timeout.ms': '6000',
  'group.consumer.min.heartbeat.interval.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.record.lock.duration.ms': '1000',
  'log.cleaner.backoff.ms': '500'
}

/** Starts StreamBus with the settings of GROUP_CONFIG that it supports. */
export async function startBroker(options: SpawnOptions = {}): Promise<SpawnedBroker> {
  const config = { ...GROUP_CONFIG, ...options.config }
  try {
    return await SpawnedBroker.start({ ...options, config })
  } catch (error) {
    const known = Object.entries(config).filter(([name]) => !isRefused(name, String(error)))
    if (known.length === Object.keys(config).length) throw error
    return SpawnedBroker.start({ ...options, config: Object.fromEntries(known) })
  }
}

function isRefused(name: string, message: string): boolean {
  const [variable = ''] = Object.keys(environmentOf({ [name]: '' }))
  return message.includes(`${variable} is not a setting`)
}
