import { expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import type { ConfigValues } from '../../src/config/schema.ts'
import { topicSettings } from '../../src/config/topic.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { TieringPolicy } from '../../src/tiered/tiering-policy.ts'
import { BROKER_DEFAULTS } from '../bare-broker.ts'

const HOUR_MS = 3_600_000
const BROKER: ConfigValues = { ...BROKER_DEFAULTS, 'remote.storage.url': 'file:///store' }

function tiered(configs: Record<string, string | number> = {}): ReadonlyMap<string, string> {
  return new Map(
    Object.entries<unknown>({ 'remote.storage.enable': 'TRUE', ...configs }).map(([k, v]) => [k, String(v)])
  )
}

function policy(broker: Partial<ConfigValues> = {}, protocolVersion = 3): TieringPolicy {
  return new TieringPolicy(Object.assign(new MetadataState(), { protocolVersion }), () => ({ ...BROKER, ...broker }))
}

test.for([
  [{}, null],
  [{ 'retention.ms': -1, 'local.retention.ms': -1, 'remote.copy.lag.ms': HOUR_MS }, null],
  [{ 'retention.ms': 9, 'local.retention.ms': 9, 'remote.log.copy.disable': 'true' }, null],
  [{ 'retention.ms': 9, 'local.retention.ms': 10 }, 'local.retention.ms is 10: must be at most retention.ms, 9'],
  [{ 'retention.bytes': 9, 'local.retention.bytes': -1 }, 'is -1: must be at most retention.bytes, 9'],
  [{ 'local.retention.ms': 9, 'remote.log.copy.disable': 'true' }, 'it must equal retention.ms'],
  [{ 'local.retention.bytes': 9, 'remote.copy.lag.bytes': 10 }, 'must be at most the local retention, 9'],
  [{ 'cleanup.policy': 'compact,delete' }, 'a compacted topic cannot be tiered'],
  [{ 'remote.storage.enable': 'false', 'retention.ms': 9, 'local.retention.ms': 10 }, null]
] as const)('a new tiered topic with %j: %s', ([configs, problem]) => {
  expect(policy().topicProblem('t', tiered(configs))).toEqual(problem && expect.stringContaining(problem))
})

test('tiering needs a store, the metadata version, and a topic that is neither internal nor compacted', () => {
  expect(policy({ 'remote.storage.url': '' }).topicProblem('t', tiered())).toContain('set remote.storage.url')
  expect(policy({}, 2).topicProblem('t', tiered())).toContain('requires metadata.version 28')
  expect(policy({ 'log.cleanup.policy': ['compact'] }).topicProblem('t', tiered())).toContain('compacted')
  for (const name of ['__consumer_offsets', '__transaction_state', '_schemas'])
    expect(policy().topicProblem(name, tiered())).toContain('is internal')
})

test('remote.log.storage.system.enable without a store is rejected at startup and at run time', async () => {
  const name = 'remote.log.storage.system.enable'
  await expect(loadConfig({ flags: { [name]: 'true' } })).rejects.toThrow('set remote.storage.url')
  await loadConfig({ flags: { [name]: 'true', 'remote.storage.url': 'file:///store' } })
  const alteration = {
    resource: 'broker',
    name: '',
    validateOnly: false,
    operations: [],
    isReplacement: false
  } as const
  const problem = policy({ 'remote.storage.url': '' }).alterationProblem(alteration, new Map([[name, 'true']]))
  expect(problem).toContain('set remote.storage.url')
})

test('segments roll by the local retention, which the total one bounds', () => {
  const broker = { ...BROKER, 'log.local.retention.ms': 4 * HOUR_MS, 'log.local.retention.bytes': 2 ** 30 }
  expect(topicSettings(tiered({ 'retention.bytes': 2 ** 28 }), broker)).toMatchObject({
    log: { segmentMs: 42 * HOUR_MS, localSegmentMs: HOUR_MS, segmentBytes: 2 ** 26, retentionMs: 168 * HOUR_MS },
    tiering: { local: { retentionMs: 4 * HOUR_MS, retentionBytes: 2 ** 28 }, copyLagMs: 0, copyLagBytes: 2 ** 28 }
  })
  expect(topicSettings(new Map(), broker)).toMatchObject({ log: { segmentMs: 42 * HOUR_MS }, tiering: null })
})

test('a copy lag that follows an unlimited local retention does not stop the uploads', () => {
  const { tiering } = topicSettings(tiered({ 'retention.ms': -1, 'remote.copy.lag.ms': -1 }), BROKER)
  expect(tiering?.copyLagMs).toBe(0)
})

test('a broker whose static default is compaction does not compact a tiered topic', () => {
  expect(topicSettings(tiered(), { ...BROKER, 'log.cleanup.policy': ['compact'] }).isCompacted).toBe(false)
})

test('the backup settings need metadata.version 29, and internal topics are never excluded', () => {
  const excluded = new Map([['streambus.backup.enable', 'FALSE']])
  expect(policy().topicProblem('t', excluded)).toContain('requires metadata.version 29')
  expect(policy({}, 4).topicProblem('t', excluded)).toBeNull()
  expect(policy({}, 4).topicProblem('_schemas', excluded)).toContain('is internal')
  const daily = new Map([['remote.backup.daily.cuts', '7']])
  expect(policy().alterationProblem({ resource: 'broker' } as never, daily)).toContain('requires metadata.version 29')
})
