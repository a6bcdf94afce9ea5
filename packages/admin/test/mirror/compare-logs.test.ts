import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { compareByKey, compareInOrder, type Logs } from '../../src/mirror/compare-logs.ts'
import type { LogRecord } from '../../src/mirror/read-records.ts'

/** Each text is `key=value`; an empty value is a tombstone. Source offsets have gaps. */
function logs(source: readonly string[], target: readonly string[], offsets: readonly number[] = []): Logs {
  async function* read(texts: readonly string[], step: number): AsyncGenerator<LogRecord, number> {
    for (const [index, digest] of texts.entries()) {
      const key = digest.split('=')[0] ?? null
      yield { offset: index * step, timestamp: 0, digest, key, isTombstone: digest.endsWith('=') }
    }
    return texts.length * step
  }
  return { source: read(source, 2), target: read(target, 1), offsets }
}

function isSubsequence(part: readonly string[], whole: readonly string[]): boolean {
  return whole.reduce((found, each) => (each === part[found] ? found + 1 : found), 0) === part.length
}

test('a mirror passes if it contains the source in order, and a translated offset skips nothing', async () => {
  const texts = (maxLength: number) => fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength })
  await fc.assert(
    fc.property(texts(5), texts(12), fc.nat(12), async (source, target, offset) => {
      const { firstMissing, translated } = await compareInOrder(logs(source, target, [offset]))
      expect(firstMissing === null).toBe(isSubsequence(source, target))
      if (firstMissing !== null) return
      const unread = source.slice(Math.ceil(offset / 2))
      expect(translated.get(offset)).toBeLessThanOrEqual(target.length)
      expect(isSubsequence(unread, target.slice(translated.get(offset)))).toBe(true)
    })
  )
})

test('translation is exact past records that the source has deleted, and past duplicates', async () => {
  const result = await compareInOrder(logs(['b', 'c', 'd'], ['a', 'b', 'c', 'b', 'c', 'd'], [0, 1, 4, 6]))
  expect(Object.fromEntries(result.translated)).toEqual({ 0: 1, 1: 2, 4: 5, 6: 6 })
  expect(result.extra).toBe(2)
})

test.each([
  ['the target compacted more', ['a=1', 'b=1', 'a=2'], ['b=1', 'a=2'], null],
  ['the source compacted more', ['b=1', 'a=2'], ['a=1', 'b=1', 'a=2'], null],
  ['the target removed a tombstone', ['a=1', 'a=', 'b=1'], ['b=1'], null],
  ['a tombstone is missing', ['a=1', 'a='], ['a=1'], 2],
  ['the latest value is missing', ['a=1', 'a=2'], ['a=1'], 2],
  ['a duplicate replaced the latest value', ['a=1', 'a=2'], ['a=1', 'a=2', 'a=1'], 2]
])('compacted: %s', async (_, source, target, firstMissing) => {
  expect(await compareByKey(logs(source, target), true)).toMatchObject({ firstMissing })
})

test.each([
  ['a newer record of its key', 'a=2', false, null],
  ['a record that the source does not have', 'a=9', false, 0],
  ['a newer record, but the source must be idle', 'a=2', true, 0]
])('compacted: the target has replaced a record with %s', async (_, copy, isFinal, firstMissing) => {
  const readNewer = (): Logs['source'] => logs(['a=2', 'b=1', 'a=3'], []).source
  expect(await compareByKey({ ...logs(['a=1'], [copy, 'b=1']), readNewer }, isFinal)).toMatchObject({ firstMissing })
})

test('compacted: an offset translates to the first unread record that the target has', async () => {
  const { translated } = await compareByKey(logs(['c=1', 'a=1', 'b=1', 'a=2'], ['c=1', 'b=1', 'a=2'], [2, 6, 8]), true)
  expect(Object.fromEntries(translated)).toEqual({ 2: 1, 6: 2, 8: 3 })
})
