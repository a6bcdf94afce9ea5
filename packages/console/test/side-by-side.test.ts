import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { sideBySide } from '../browser/side-by-side.ts'

const text = fc.array(fc.constantFrom('{', '}', 'a', 'b'), { maxLength: 12 })

test('each side reproduces its text, and all common lines are aligned', async () => {
  await fc.assert(
    fc.property(text, text, (old, fresh) => {
      const rows = sideBySide(old, fresh)
      expect(rows.flatMap(row => row.oldLine ?? [])).toEqual(old)
      expect(rows.flatMap(row => row.newLine ?? [])).toEqual(fresh)
      const shared = rows.filter(row => row.oldLine === row.newLine).length
      expect(shared).toBeGreaterThanOrEqual(longest(old, fresh))
    })
  )
})

function longest([first, ...old]: readonly string[], fresh: readonly string[]): number {
  if (first === undefined) return 0
  const at = fresh.indexOf(first)
  return Math.max(longest(old, fresh), at === -1 ? 0 : 1 + longest(old, fresh.slice(at + 1)))
}

test('an added line has no counterpart', () => {
  expect(sideBySide(['{', '}'], ['{', 'a', '}'])).toEqual([
    { oldLine: '{', newLine: '{' },
    { oldLine: null, newLine: 'a' },
    { oldLine: '}', newLine: '}' }
  ])
})
