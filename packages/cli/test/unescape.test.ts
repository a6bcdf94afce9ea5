import { expect, it } from 'vitest'
import { unescape } from '../src/usage-error.ts'

it.each([
  ['\\t', '\t'],
  ['\\x1f', '\x1f'],
  ['\\\\t', '\\t'],
  ['|', '|'],
  ['→', '→'],
  ['\\q', '\\q']
])('reads %j', (text, meaning) => {
  expect(unescape(text).toString()).toBe(meaning)
})

it('takes \\xNN for a byte', () => {
  expect(unescape('\\xffé')).toEqual(Buffer.from([0xff, 0xc3, 0xa9]))
})
