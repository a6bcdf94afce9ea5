import { expect, it } from 'vitest'
import { settingsAsText } from '../src/setting-values.ts'

it('rejects a setting without a value, but not an empty or zero one', () => {
  expect(() => settingsAsText({ 'log.dirs': undefined as never })).toThrow('log.dirs has no value')
  expect(settingsAsText({ a: '', b: 0, c: false })).toEqual({ a: '', b: '0', c: 'false' })
})
