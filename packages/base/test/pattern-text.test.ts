import { expect, test } from 'vitest'
import { globsAsPattern, listAsPattern, patternAlternatives, patternAmbiguity } from '../src/pattern-text.ts'

test.each([
  '',
  '.*',
  'orders.*',
  '.*-dlq',
  'a|b',
  'a{1,3}',
  'a[, ]b',
  'a\\,b',
  'v\\d*',
  'v[0-9]*',
  '(ab)*',
  '\\Qa, b\\E'
])('%j is only a regular expression', text => {
  expect([globsAsPattern(listAsPattern(text)), patternAmbiguity(text)]).toEqual([text, null])
})

test.each([
  ['a,b', 'a|b'],
  [' a, b.* ,\n', 'a|b.*'],
  ['a b\nc', 'a|b|c'],
  ['a | b', 'a|b'],
  ['x-( a, b ), c{1,2}', 'x-(a|b)|c{1,2}']
])('the list %j is the pattern %s', (text, pattern) => {
  expect(listAsPattern(text)).toBe(pattern)
})

test.each([
  ['orders*', "write 'orders.*' for any text at the *, or 'orders{0,}' to repeat"],
  ['a.*|eu.orders-*', "write 'a.*|eu[.]orders-.*'"],
  ['*', "not a regular expression: write '.*'"],
  ['*-dlq', "not a regular expression: write '.*-dlq'"],
  ['a, b', "write 'a|b' for the list, or 'a[,][ ]b' for the name"]
])('%j is ambiguous', (text, readings) => {
  expect(patternAmbiguity(text)).toContain(readings)
})

test('only a bar outside of parentheses, classes and escapes separates alternatives', () => {
  expect(patternAlternatives('a(b|c)|[|(]|d\\||e')).toEqual(['a(b|c)', '[|(]', 'd\\|', 'e'])
})
