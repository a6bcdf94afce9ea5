import { expect, test } from 'vitest'
import { environmentOf } from '../src/setting-values.ts'

test('settings become environment variables', () => {
  expect(environmentOf({ 'log.retention.ms': '5', 'num.partitions': '4' })).toEqual({
    STREAMBUS_LOG_RETENTION_MS: '5',
    STREAMBUS_NUM_PARTITIONS: '4'
  })
})

test('a setting without a value is omitted, but not an empty or zero one', () => {
  expect(environmentOf({ 'broker.rack': undefined as never, a: '', b: 0 })).toEqual({
    STREAMBUS_A: '',
    STREAMBUS_B: '0'
  })
})
