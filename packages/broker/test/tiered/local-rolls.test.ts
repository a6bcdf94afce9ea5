// When the retention of a tiered topic closes a segment, which costs a PUT and an entry in the metadata.
import { BASE_TIMESTAMP_AT, MAX_TIMESTAMP_AT, recomputeCrc } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { topicSettings } from '../../src/config/topic.ts'
import { Leadership } from '../../src/replica/leadership.ts'
import { BROKER_DEFAULTS } from '../bare-broker.ts'
import { batchOf, newReplica } from '../replica/replication/replicas.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

function leaderWith(configs: Readonly<Record<string, number>>) {
  const clock = new ManualClock()
  const own = {
    'remote.storage.enable': true,
    'flush.policy': 'os',
    'retention.ms': -1,
    'local.retention.ms': HOUR_MS,
    ...configs
  }
  const settings = topicSettings(new Map(Object.entries(own).map(([key, value]) => [key, `${value}`])), BROKER_DEFAULTS)
  const { replica } = newReplica(clock, settings)
  replica.updateSettings(settings)
  const leadership = new Leadership(replica, 0)
  /** Appends a record of this age, and applies retention. */
  const write = (bytes: number, ageMs: number): void => {
    const batch = batchOf('x'.repeat(bytes))
    for (const at of [BASE_TIMESTAMP_AT, MAX_TIMESTAMP_AT]) batch.writeBigInt64BE(BigInt(clock.wallMs() - ageMs), at)
    recomputeCrc(batch, 0, batch.length)
    leadership.appendInternal(batch)
    Array.from(replica.applyRetention(clock.wallMs()))
  }
  return { clock, replica, write }
}

test.for([
  { bytes: 100, ageMs: 0, configs: {}, rolls: 2 },
  { bytes: 100, ageMs: 2 * HOUR_MS, configs: {}, rolls: 2 },
  { bytes: 100, ageMs: 0, configs: { 'segment.ms': HOUR_MS }, rolls: 12 },
  { bytes: 100, ageMs: 0, configs: { 'retention.ms': 8 * HOUR_MS }, rolls: 6 },
  { bytes: 300_000, ageMs: 0, configs: {}, rolls: 39 }
])('13 hours of $bytes bytes per 5 minutes, $ageMs ms old, with $configs: $rolls rolls', each => {
  const { clock, replica, write } = leaderWith(each.configs)
  for (let at = 0; at <= 13 * 12; at++) {
    write(each.bytes, each.ageMs)
    clock.advance(5 * MINUTE_MS)
  }
  expect(replica.log.segmentCount - 1).toBe(each.rolls)
})
