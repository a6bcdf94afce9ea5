// Compares two clusters offset by offset, as the Java consumer reads them.
import assert from 'node:assert/strict'
import type { Application } from './application.ts'
import type { Cluster } from './clusters.ts'
import { report } from './guide.ts'

const COMPACTED = /^(profiles|.*-changelog)-\d+$/

interface Log {
  readonly start: number
  readonly end: number
  /** By offset. `content` has the timestamp, its type, the value and the headers. */
  readonly records: Map<number, { readonly key: string; readonly content: string }>
  /** The highest offset of each key. */
  readonly latest: Map<string, number>
}

/** With `isFinal`, the target must have reached the source's end offsets. */
export async function compareClusters(
  application: Application,
  source: Cluster,
  target: Cluster,
  isFinal: boolean
): Promise<void> {
  for (const isolation of ['read_committed', 'read_uncommitted'] as const) {
    const copies = parseDump(await application.dump(target, isolation))
    const originals = parseDump(await application.dump(source, isolation))
    assert.deepEqual([...copies.keys()].sort(), [...originals.keys()].sort(), 'the partitions differ')
    let count = 0
    for (const [name, original] of originals) {
      const copy = copies.get(name) as Log
      // Kafka Streams keeps deleting the records of a repartition topic.
      if (!name.includes('-repartition-')) assert.equal(copy.start, original.start, `${name} has another log start`)
      if (isFinal) assert.ok(copy.end >= original.end, `${name} ends at ${copy.end}, before ${original.end}`)
      // Compaction also removes aborted records, which only read_committed can tell from lost ones.
      if (isolation === 'read_committed' || !COMPACTED.test(name)) count += compareLogs(name, original, copy)
    }
    const profiles = originals.get('profiles-0') as Log
    if (isFinal) assert.ok(profiles.records.size < profiles.end, 'the source has no compaction gap')
    assert.ok(count > 0, 'no record was compared')
    report(`${isolation}: ${count} records in ${originals.size} partitions are equal at their offsets`)
  }
}

/** Returns the number of equal records. A compacted log may lack a record if it has a later one with the same key. */
function compareLogs(name: string, original: Log, copy: Log): number {
  let count = 0
  for (let offset = Math.max(original.start, copy.start); offset < Math.min(original.end, copy.end); offset++) {
    const [expected, actual] = [original.records.get(offset), copy.records.get(offset)]
    const key = (expected ?? actual)?.key
    if (key === undefined) continue
    const isReplaced = (log: Log): boolean => !log.records.has(offset) && (log.latest.get(key) ?? -1) > offset
    if (COMPACTED.test(name) && [original, copy].some(isReplaced)) continue
    assert.deepEqual(actual, expected, `${name} differs at offset ${offset}`)
    count++
  }
  return count
}

function parseDump(text: string): Map<string, Log> {
  const rows = text
    .trimEnd()
    .split('\n')
    .map(line => line.split('\t'))
  const logs = new Map<string, Log>()
  for (const [name, partitionRows] of Map.groupBy(rows, ([partition = '']) => partition)) {
    const [, , start, end] = partitionRows.pop() ?? []
    const log: Log = { start: Number(start), end: Number(end), records: new Map(), latest: new Map() }
    for (const [, offset, key = '', content = ''] of partitionRows) {
      log.records.set(Number(offset), { key, content })
      log.latest.set(key, Number(offset))
    }
    logs.set(name, log)
  }
  return logs
}
