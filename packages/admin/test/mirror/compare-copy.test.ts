import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type ComparedLog, compareCopy } from '../../src/mirror/compare-copy.ts'

/** One word for each offset: `a1` is key a with a value, `a` its tombstone, `1` has no key, and `-` is a gap. */
function logOf(words: readonly string[]): ComparedLog {
  return {
    start: 0,
    async *read(start, end = words.length) {
      for (const [offset, digest] of words.entries()) {
        if (offset < start || offset >= end || digest === '-') continue
        yield { offset, digest, timestamp: 0, key: /[a-z]/.exec(digest)?.[0] ?? null, isTombstone: !/\d/.test(digest) }
      }
      return end
    }
  }
}

async function mismatchesOf(source: readonly string[], target: readonly string[], keysMax?: number): Promise<string> {
  const end = Math.min(source.length, target.length)
  const { mismatches } = await compareCopy({ source: logOf(source), target: logOf(target), end }, keysMax)
  return Array.from(mismatches, ([kind, { firstOffset }]) => `${kind} ${firstOffset}`).join()
}

test.each([
  ['another value', '1 2', '1 3', 'changed 1'],
  ['a shifted record', '1 2 -', '1 - 2', 'missing 1,extra 2'],
  ['a lost latest value', 'a1 a2', 'a1 -', 'missing 1'],
  ['a lost tombstone', 'a1 a', 'a1 -', 'missing 1'],
  ['a lost tombstone that has expired', '- - b1', 'a1 - b1', 'extra 0'],
  ['a value that the source has replaced since', '- b1 a2', 'a1 b1', ''],
  ['a key that a promoted topic may have deleted', 'a1', '- - b1', 'uncertain 0']
])('compares %s', async (_name, source, target, expected) => {
  for (const keysMax of [1, 100])
    expect(await mismatchesOf(source.split(' '), target.split(' '), keysMax)).toBe(expected)
})

test('accepts any independent compaction, and finds the loss of any latest value', async () => {
  const cleaning = fc.tuple(fc.nat(20), fc.nat(20))
  const isLatest = (words: string[], offset: number, end: number): boolean =>
    !words.slice(offset + 1, end).some(word => word[0] === words[offset]?.[0])
  const compact = (words: string[], [end, expiry]: [number, number]): string[] =>
    words.map((word, at) => (isLatest(words, at, end) && (word.length > 1 || at >= Math.min(end, expiry)) ? word : '-'))
  const log = fc.array(fc.constantFrom('a1', 'a2', 'a', 'b1', 'b', 'c1', 'c'), { maxLength: 20, size: 'max' })
  const property = fc.property(log, cleaning, cleaning, fc.nat(4), async (words, one, other, keysMax) => {
    const [source, target] = [compact(words, one), compact(words, other)]
    expect(await mismatchesOf(source, target, keysMax)).toBe('')
    for (const [offset, word] of words.entries()) {
      if (word.length === 1 || !isLatest(words, offset, words.length)) continue
      expect(await mismatchesOf(source, target.with(offset, '-'), keysMax)).toContain(`missing ${offset}`)
    }
  })
  await fc.assert(property, { seed: 1, numRuns: 1_000 })
})
