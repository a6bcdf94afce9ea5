import { CLEANUP_PAUSE } from '@streambus/protocol'
import { expect, it } from 'vitest'
import { milliseconds } from '../src/definitions/define.ts'
import { parseByteRate, settingValue } from '../src/options/settings.ts'

it.each([
  ['retention.ms', '3d', '259200000'],
  ['retention.ms', '12h', '43200000'],
  ['retention.ms', '2h30m', '9000000'],
  ['retention.ms', '3 days', '259200000'],
  ['retention.ms', 'PT1H', '3600000'],
  ['retention.ms', '7D', '604800000'],
  ['retention.ms', '1H30M', '5400000'],
  ['retention.ms', 'PT6M', '360000'],
  ['retention.ms', '6 MIN', '360000'],
  ['retention.ms', '6MS', '6'],
  ['retention.ms', '60 000 ms', '60000'],
  ['retention.bytes', '6M', '6000000'],
  ['retention.ms', 'forever', '-1'],
  ['retention.ms', '-1', '-1'],
  ['retention.ms', '60000', '60000'],
  ['log.retention.hours', '7d', '168'],
  ['offsets.retention.minutes', '1w', '10080'],
  ['retention.bytes', '5GB', '5000000000'],
  ['retention.bytes', '512MiB', '536870912'],
  ['segment.bytes', '1g', '1000000000'],
  ['segment.bytes', '1Gi', '1073741824'],
  ['max.message.bytes', '1.5 MB', '1500000'],
  ['retention.ms', '0s', '0'],
  [CLEANUP_PAUSE, '2h30m', '150m'],
  [CLEANUP_PAUSE, '1 week', '7d'],
  [CLEANUP_PAUSE, '24h', '24h'],
  [CLEANUP_PAUSE, '0s', '1s'],
  [CLEANUP_PAUSE, '2030-01-31T18:00Z', '2030-01-31T18:00Z'],
  ['cleanup.policy', 'delete', 'delete'],
  ['num.partitions', '3d', '3d'],
  ['retention.ms', '', '']
])('%s=%s is sent as %s', (name, text, expected) => {
  expect(settingValue(name, text)).toBe(expected)
})

it.each([
  ['retention.ms', 'soon', 'a number of milliseconds'],
  ['retention.ms', '6M', 'write 6m for minutes, or 180d for months'],
  ['retention.ms', '1 M', 'minutes or months'],
  ['retention.ms', '6m2d', 'minutes or months'],
  ['retention.ms', '6 months', 'a duration such as'],
  ['retention.ms', 'P6M', 'a duration such as'],
  ['retention.ms', '1 5d', 'a duration such as'],
  ['retention.ms', '86.400 ms', '86.4 or 86400'],
  ['retention.bytes', '500.000', '500 or 500000'],
  ['retention.bytes', '1.5', 'a size such as'],
  ['retention.ms', '5GB', 'a duration such as'],
  ['retention.bytes', '3d', 'a size such as'],
  ['log.retention.hours', '90m', 'a number of hours'],
  ['flush.ms', 'forever', 'a number of milliseconds']
])('%s=%s is rejected with the expected format', (name, text, expected) => {
  expect(() => settingValue(name, text)).toThrow(expected)
})

it("minutes before seconds, and Kafka's largest quota, have only one reading", () => {
  expect(settingValue('retention.ms', '5M30S')).toBe('330000')
  expect(parseByteRate('9223372036854775807', '--produce')).toBe(2 ** 63)
})

it.each([
  ['250', 250],
  ['0s', 0],
  ['5 seconds', 5000]
])('an option in milliseconds reads %s', (text, expected) => {
  expect(milliseconds('--linger', 0, 60_000)(text)).toBe(expected)
})

it.each([
  ['2m', '0 … 60000'],
  ['1M', 'minutes or months']
])('an option in milliseconds rejects %s', (text, message) => {
  expect(() => milliseconds('--linger', 0, 60_000)(text)).toThrow(message)
})
