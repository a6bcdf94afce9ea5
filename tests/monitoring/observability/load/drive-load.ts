// Runs the same test load each time, with real clients, consumer groups and failing requests.
import { openPlatformaticAdmin } from '../../../clients/compat/groups/admins.ts'
import { openPlatformatic } from '../../../clients/compat/platformatic-client.ts'
import { NODE_CLIENTS, OTHER_CLIENTS, withEveryClient } from './every-client.ts'
import { withGroups } from './groups.ts'
import { withHostileConnections } from './hostile.ts'
import { LoadStage, type StageOptions } from './load-stage.ts'
import { withRejectedRequests } from './refusals.ts'

/** A latency threshold that no request reaches. */
const NEVER_MS = '3600000'

/**
 * Broker settings for the load. Groups form quickly, and no request counts as slow, so that the SLO counters do not
 * depend on the machine. No other compared metric is affected.
 */
export const LOAD_CONFIG: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.heartbeat.interval.ms': '500',
  'slow.request.ms': NEVER_MS,
  'slo.produce.latency.ms': NEVER_MS,
  'slo.fetch.latency.ms': NEVER_MS
}

export interface LoadOptions extends StageOptions {
  /** Adds the clients that may not be installed, and real consumer groups. Otherwise the load takes seconds. */
  readonly isFull: boolean
}

/**
 * Sends the load through the proxy: every codec and acks setting, groups, rejected requests, broken connections, and
 * finally a topic deletion. Resolves when every connection is closed.
 */
export async function driveLoad(options: LoadOptions): Promise<LoadStage> {
  const stage = new LoadStage(options)
  await withEveryClient(stage, options.isFull ? { ...NODE_CLIENTS, ...OTHER_CLIENTS } : NODE_CLIENTS)
  await withGroups(stage, options.isFull)
  await withRejectedRequests(stage)
  await withHostileConnections(stage)
  await deleteTopic(stage)
  await stage.quiet()
  return stage
}

/** Deleting a topic must not lower the broker's totals. It also removes a group's offsets for the topic. */
async function deleteTopic(stage: LoadStage): Promise<void> {
  const topic = stage.name('gone')
  stage.say(`${topic} comes and goes`)
  const client = await openPlatformatic(stage.bootstrap)
  if (typeof client === 'string') throw new Error(client)
  const admin = await openPlatformaticAdmin(stage.bootstrap)
  try {
    await client.createTopic?.(topic, 1, {})
    const record = { key: null, value: Buffer.from(stage.line(500)), headers: [], timestampMs: null }
    await client.produce({ topic, partition: 0 }, [record, record], { acks: 'all', codec: 'zstd' })
    stage.counted.acknowledged.add(2, topic)
    const read = (await client.consume?.({ topic, partition: 0 }, { from: 'earliest', count: 2 })) ?? []
    stage.counted.received.add(read.length, topic)
    await admin.alterOffsets(stage.name('orphaned'), topic, { 0: 1 })
    stage.disk.keep(topic)
    await client.deleteTopic?.(topic)
  } finally {
    await admin.close()
    await client.close()
  }
}

/** The differences between the clients' own counts and the proxy's. */
export function clientProblems({ counted, proxy }: LoadStage): readonly string[] {
  const { produced, fetched } = proxy.tally
  const problems: string[] = []
  const topics = new Set([...counted.acknowledged.entries()].map(([[topic = '']]) => topic))
  for (const topic of topics) {
    const sent = counted.acknowledged.of(topic) + counted.sent.of(topic)
    const accepted = produced.records.of(topic)
    if (sent !== accepted) problems.push(`${topic}: clients sent ${sent} records, ${accepted} were taken on the wire`)
    const [received, onWire] = [counted.received.of(topic), fetched.records.of(topic)]
    if (received !== onWire) problems.push(`${topic}: clients got ${received} records, ${onWire} were on the wire`)
  }
  return problems
}
