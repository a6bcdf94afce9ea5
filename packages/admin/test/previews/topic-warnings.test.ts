import { expect, test } from 'vitest'
import { configWarnings } from '../../src/previews/topic-warnings.ts'

const tiering = (value: string) => new Map([['remote.storage.enable', value]])

test('disabling tiered storage warns of data loss, and enabling it does not', () => {
  expect(configWarnings(tiering('true'), tiering('false'), 3)).toEqual([
    expect.stringMatching(/^Data loss: .*object store/)
  ])
  expect(configWarnings(tiering('false'), tiering('true'), 3)).toEqual([])
})
