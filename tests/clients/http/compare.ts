// Compares the records that a reader has received with those that were acknowledged.
import type { StoredRecord } from './gateway-client.ts'

/**
 * Describes the first difference in each partition. Without any, the reader has received each acknowledged record once,
 * at its acknowledged offset and in offset order, and nothing else.
 */
export function differences(acknowledged: readonly StoredRecord[], received: readonly StoredRecord[]): string[] {
  const inOrder = acknowledged.toSorted((a, b) => a.offset - b.offset)
  const partitions = new Set([...acknowledged, ...received].map(({ partition }) => partition))
  return [...partitions].flatMap(partition => {
    const [expected, actual] = [linesOf(inOrder, partition), linesOf(received, partition)]
    const index = (expected.length > actual.length ? expected : actual).findIndex(
      (_, at) => expected[at] !== actual[at]
    )
    if (index < 0) return []
    return `partition ${partition}: expected ${expected[index] ?? 'nothing'}, but received ${actual[index] ?? 'nothing'}`
  })
}

function linesOf(records: readonly StoredRecord[], partition: number): string[] {
  return records
    .filter(record => record.partition === partition)
    .map(({ offset, key, value }) => JSON.stringify({ offset, key, value }))
}
