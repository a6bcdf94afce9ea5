import type { Configs } from '@streambus/admin'
import { KEEP_JOBS_SETTING } from '@streambus/protocol'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { RECORD_SETTINGS } from '../../../src/config/mirrored-settings.ts'
import { topicValues, validateTopicConfigs } from '../../../src/config/topic.ts'
import { TOPIC_SETTING_NAMES } from '../../../src/config/topic-schema.ts'
import { tieringProblem } from '../../../src/config/topic-tiering.ts'
import { copiedSettings } from '../../../src/mirror/link/topic-settings.ts'

const UNLIMITED = '9223372036854775807'
const nameOf = (limit: string): string => `message.timestamp.${limit}.max.ms`

test.each([
  ['2.8 by default', { difference: UNLIMITED }, [undefined, UNLIMITED]],
  ['2.8 with a limit', { difference: '5' }, ['5', '5']],
  ['3.6 with both kinds of limit', { difference: '5', before: '7', after: UNLIMITED }, ['7', '5']],
  ['4.0 by default', { before: UNLIMITED, after: '3600000' }, [undefined, undefined]]
])('a copy accepts the same timestamps as Kafka %s', async (_name, limits, expected) => {
  const source: Configs = new Map(
    Object.entries(limits).map(([limit, value]) => [nameOf(limit), { value, isOwn: value === '5', isBuiltIn: false }])
  )
  const { configs, skipped } = copiedSettings(source, (await loadConfig({ flags: {} })).values, 6)
  expect([configs.get(nameOf('before')), configs.get(nameOf('after'))]).toEqual(expected)
  expect(skipped).toEqual([])
})

test.for([6, 7])('the setting that keeps jobs is copied only if protocol version %i has it', async version => {
  const source: Configs = new Map([[KEEP_JOBS_SETTING, { value: 'true', isOwn: true, isBuiltIn: false }]])
  const { configs, skipped } = copiedSettings(source, (await loadConfig({ flags: {} })).values, version)
  expect([configs.get(KEEP_JOBS_SETTING), skipped.length]).toEqual(version === 7 ? ['true', 0] : [undefined, 1])
})

const own = (entries: Iterable<readonly [string, string]>): Configs =>
  new Map(Array.from(entries, ([name, value]) => [name, { value, isOwn: true, isBuiltIn: false }]))

test.each([
  ['delete.retention.ms', '-1', UNLIMITED, 0],
  ['retention.bytes', '-2', '-1', 0],
  ['retention.ms', '-86400000', '-1', 0],
  ['max.compaction.lag.ms', '-1', UNLIMITED, 0],
  ['min.compaction.lag.ms', '-1', '0', 0],
  ['retention.bytes', '18446744073709551615', '-1', 1],
  ['max.message.bytes', '4294967295', '2147483647', 1],
  ['cleanup.policy', 'none', '', 1],
  ['cleanup.policy', 'compact,other', 'compact', 1],
  ['compression.type', 'none', 'producer', 1]
])('%s=%s at the source is copied as "%s"', async (name, value, expected, noteCount) => {
  const { configs, skipped } = copiedSettings(own([[name, value]]), (await loadConfig({ flags: {} })).values, 7)
  expect([configs.get(name), skipped.length]).toEqual([expected, noteCount])
})

test("a setting that the source does not report gets no limit from this cluster's defaults", async () => {
  const broker = (await loadConfig({ flags: {} })).values
  expect(topicValues(copiedSettings(new Map(), broker, 7).configs, broker)).toMatchObject({
    'cleanup.policy': [],
    'retention.ms': -1,
    'delete.retention.ms': Number.MAX_SAFE_INTEGER
  })
})

test('any settings of the source yield valid settings, with the same retention or an unlimited one', async () => {
  const broker = { ...(await loadConfig({ flags: {} })).values, 'remote.storage.url': 'file:///store' }
  const names = fc.constantFrom(...RECORD_SETTINGS, ...TOPIC_SETTING_NAMES.filter(name => /^(remote|local)/.test(name)))
  const values = fc.constantFrom('-3', '-1', '0', '5', '900', `${UNLIMITED}0`, 'true', 'compact', 'delete', 'none', '')
  await fc.assert(
    fc.property(fc.array(fc.tuple(names, values), { minLength: 20, maxLength: 40 }), entries => {
      const source = own(entries)
      const { configs } = copiedSettings(source, broker, 7)
      const copy = topicValues(configs, broker)
      expect([validateTopicConfigs(configs), tieringProblem(copy, null)]).toEqual([[], null])
      for (const name of ['retention.ms', 'retention.bytes'] as const)
        expect([source.get(name)?.value, '-1']).toContain(String(copy[name]))
    }),
    { numRuns: 500 }
  )
})
