import { expect, test } from 'vitest'
import { pattern } from '../../src/config/setting.ts'

test.each([
  [' orders-.* ', 'orders-.*'],
  ['orders, payments', 'orders|payments'],
  ['tmp-*,*.dlq', 'tmp-.*|.*[.]dlq']
])('the topic pattern %j is %s', (text, value) => {
  expect(pattern({ default: '', doc: '' }).parse(text)).toEqual({ value })
})
