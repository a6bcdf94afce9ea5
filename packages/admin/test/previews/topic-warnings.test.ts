import { CLEANUP_PAUSE } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { configWarnings } from '../../src/previews/topic-warnings.ts'

const tiering = (value: string) => new Map([['remote.storage.enable', value]])

test('disabling tiered storage warns of data loss, and enabling it does not', () => {
  expect(configWarnings(tiering('true'), tiering('false'), 3)).toEqual([
    expect.stringMatching(/^Data loss: .*object store/)
  ])
  expect(configWarnings(tiering('false'), tiering('true'), 3)).toEqual([])
})

test('ending a cleanup pause warns of data loss, and extending it does not', () => {
  const paused = (until: string) =>
    new Map(Object.entries({ 'cleanup.policy': 'delete', 'retention.ms': '1000', [CLEANUP_PAUSE]: until }))
  expect(configWarnings(paused('1h'), paused(''), 3)).toEqual([expect.stringContaining('records older')])
  expect(configWarnings(paused('1h'), paused('2h'), 3)).toEqual([])
})
