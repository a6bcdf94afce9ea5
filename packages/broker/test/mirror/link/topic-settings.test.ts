import type { Configs } from '@streambus/admin'
import { KEEP_JOBS_SETTING } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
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
  expect([configs.size, skipped.length]).toEqual(version === 7 ? [1, 0] : [0, 1])
})
