import { describe, expect, test } from 'vitest'
import { describeBroker, describeTopic, describeTopicDefaults, overridesProblem } from '../../src/config/describe.ts'
import { dynamicProblem, effectiveValues } from '../../src/config/dynamic.ts'
import type { DynamicLayers } from '../../src/config/listener-settings.ts'
import { type Config, loadConfig } from '../../src/config/load.ts'
import { SETTING_NAMES } from '../../src/config/schema.ts'

function layers(broker: Record<string, string> = {}, clusterDefault: Record<string, string> = {}): DynamicLayers {
  return { broker: new Map(Object.entries(broker)), clusterDefault: new Map(Object.entries(clusterDefault)) }
}

function load(flags: Record<string, string> = {}): Promise<Config> {
  return loadConfig({ flags })
}

describe('effective values', () => {
  test('the precedence is dynamic per-broker, dynamic cluster-wide, static, default', async () => {
    const config = await load({ 'message.max.bytes': '1' })
    const inForce = (dynamic: DynamicLayers): number => effectiveValues(config, dynamic)['message.max.bytes']
    expect(inForce(layers({ 'message.max.bytes': '3' }, { 'message.max.bytes': '2' }))).toBe(3)
    expect(inForce(layers({}, { 'message.max.bytes': '2' }))).toBe(2)
    expect(inForce(layers())).toBe(1)
    expect(effectiveValues(await load(), layers())['message.max.bytes']).toBe(1_048_588)
  })

  test('a stored value that is unparsable or not dynamic counts as unset', async () => {
    const config = await load()
    const dynamic = layers({ 'message.max.bytes': 'x', 'num.partitions': '9' }, { 'message.max.bytes': '2' })
    const values = effectiveValues(config, dynamic)
    expect(values['message.max.bytes']).toBe(2)
    expect(values['num.partitions']).toBe(1)
    expect(Object.isFrozen(values)).toBe(true)
  })
})

describe('dynamic changes', () => {
  test.each([
    ['log.retention.ms', '5', null],
    ['log.retention.ms', null, null],
    ['log.retention.ms', 'x', 'log.retention.ms is "x": must be a whole number from -1 to 9223372036854775807'],
    ['log.dirs', '/x', 'log.dirs cannot be changed at run time: set it in the configuration and restart the broker'],
    ['log.dirs', null, 'log.dirs cannot be changed at run time: set it in the configuration and restart the broker'],
    ['log.retention', '5', 'log.retention is not a broker setting (did you mean log.retention.ms?)'],
    ['__proto__', '5', '__proto__ is not a broker setting']
  ])('%s to %j', (name, text, problem) => {
    expect(dynamicProblem(name, text)).toBe(problem)
  })

  test('all settings of a resource are validated together', () => {
    expect(overridesProblem('broker', new Map([['log.retention.ms', '5']]))).toBeNull()
    expect(overridesProblem('broker', new Map([['node.id', '5']]))).toContain('cannot be changed')
    expect(overridesProblem('topic', new Map([['retention.ms', '5']]))).toBeNull()
    expect(overridesProblem('topic', new Map([['node.id', '5']]))).toContain('is not a topic setting')
  })
})

describe('descriptions', () => {
  test('a broker setting has a synonym for each source', async () => {
    const config = await load({ 'message.max.bytes': '2000', 'node.id': '3' })
    const dynamic = layers({ 'message.max.bytes': '4000' }, { 'message.max.bytes': '3000' })
    const rows = describeBroker(config, dynamic)
    expect(rows.map(({ name }) => name)).toEqual(SETTING_NAMES)
    const name = 'message.max.bytes'
    expect(rows.find(row => row.name === name)).toEqual({
      name,
      value: '4000',
      isReadOnly: false,
      isSensitive: false,
      source: 2,
      type: 3,
      documentation: 'Maximum size of a record batch, both as received and as stored.',
      synonyms: [
        { name, value: '4000', source: 2 },
        { name, value: '3000', source: 3 },
        { name, value: '2000', source: 4 },
        { name, value: '1048588', source: 5 }
      ]
    })
    expect(rows.find(row => row.name === 'node.id')).toMatchObject({ value: '3', isReadOnly: true, source: 4, type: 3 })
    expect(rows.find(row => row.name === 'log.retention.ms')).toMatchObject({ value: null, source: 5, synonyms: [] })
  })

  test('a topic setting shows the broker settings behind it, in their own names and units', async () => {
    const config = await load({ 'log.retention.hours': '1' })
    const defaults = describeTopicDefaults(config, layers({}, { 'log.retention.ms': '7' }))
    const rows = describeTopic(defaults, new Map([['retention.ms', ' 5 ']]))
    expect(rows.find(row => row.name === 'retention.ms')).toMatchObject({
      value: '5',
      source: 1,
      type: 5,
      isReadOnly: false,
      synonyms: [
        { name: 'retention.ms', value: '5', source: 1 },
        { name: 'log.retention.ms', value: '7', source: 3 },
        { name: 'log.retention.hours', value: '1', source: 4 },
        { name: 'log.retention.hours', value: '168', source: 5 }
      ]
    })
    expect(defaults.find(row => row.name === 'retention.ms')).toMatchObject({ value: '7', source: 3 })
    expect(describeTopicDefaults(config, layers()).find(row => row.name === 'retention.ms')).toMatchObject({
      value: '3600000',
      source: 4
    })
  })

  test('topic-only settings show their own default, and unparsable overrides are ignored', async () => {
    const defaults = describeTopicDefaults(await load(), layers())
    expect(describeTopic(defaults, new Map())).toBe(defaults)
    const rows = describeTopic(defaults, new Map([['segment.ms', 'x']]))
    expect(rows).toEqual(defaults)
    expect(rows.find(row => row.name === 'remote.copy.lag.ms')).toMatchObject({
      value: '0',
      source: 5,
      synonyms: [{ name: 'remote.copy.lag.ms', value: '0', source: 5 }]
    })
    expect(rows.find(row => row.name === 'flush.ms')?.value).toBe('9223372036854775807')
  })

  test('types are those of Kafka', async () => {
    const rows = describeTopicDefaults(await load(), layers())
    const types = Object.fromEntries(rows.map(({ name, type }) => [name, type]))
    expect(types).toMatchObject({
      preallocate: 1,
      'compression.type': 2,
      'segment.bytes': 3,
      'segment.ms': 5,
      'min.cleanable.dirty.ratio': 6,
      'cleanup.policy': 7
    })
  })
})
