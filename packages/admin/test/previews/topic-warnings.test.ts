import { CLEANUP_PAUSE } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { configWarnings } from '../../src/previews/topic-warnings.ts'

const paused = (until: string) =>
  new Map(Object.entries({ 'cleanup.policy': 'delete', 'retention.ms': '1000', [CLEANUP_PAUSE]: until }))
const tiering = (value: string) => new Map([['remote.storage.enable', value]])

test('disabling tiered storage warns of data loss, and enabling it does not', () => {
  expect(configWarnings(tiering('true'), tiering('false'), 3)).toEqual([
    expect.stringMatching(/^Data loss: .*object store/)
  ])
  expect(configWarnings(tiering('false'), tiering('true'), 3)).toEqual([])
})

test('ending a cleanup pause warns of data loss, and extending it does not', () => {
  expect(configWarnings(paused('1h'), paused(''), 3)).toEqual([expect.stringContaining('records older')])
  expect(configWarnings(paused('1h'), paused('2h'), 3)).toEqual([])
})

test.for([
  ['removed', '3d'],
  ['2h', '1h'],
  ['2030-01-02T00:00Z', '23h'],
  ['25h', '2030-01-02T00:00Z']
] as const)('shortening a cleanup pause from %s to %s warns of data loss', ([longer, shorter]) => {
  const nowMs = Date.parse('2030-01-01T00:00Z')
  expect(configWarnings(paused(longer), paused(shorter), 3, nowMs)).toEqual([expect.stringContaining('records older')])
  expect(configWarnings(paused(shorter), paused(longer), 3, nowMs)).toEqual([])
})
