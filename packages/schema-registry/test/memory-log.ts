// The topic in memory, with compaction: the last record of each key stays.
import {
  type LogPosition,
  type NewRecord,
  type SchemaLog,
  type StoredRecord,
  WriterFenced
} from '../src/log/schema-log.ts'

export class MemorySchemaLog implements SchemaLog {
  incarnation = 'first'
  records: StoredRecord[] = []
  endOffset = 0
  /** Thrown by the next append, which then writes nothing. */
  failure: Error | null = null

  async read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number> {
    const { endOffset } = this
    for (const record of this.records) if (record.offset >= fromOffset && record.offset < endOffset) onRecord(record)
    return endOffset
  }

  async append(records: readonly NewRecord[], expected?: LogPosition): Promise<void> {
    const { failure } = this
    this.failure = null
    if (failure !== null) throw failure
    if (expected !== undefined && expected.endOffset !== this.endOffset) throw new WriterFenced()
    for (const record of records)
      this.records.push({ ...record, offset: this.endOffset++, timestampMs: 1_700_000_000_000 })
  }

  compact(withoutTombstones: boolean): void {
    const last = new Map(this.records.map(record => [String(record.key), record.offset]))
    this.records = this.records.filter(
      ({ key, value, offset }) => last.get(String(key)) === offset && !(withoutTombstones && value === null)
    )
  }

  /** The records as text, one line per record. */
  get lines(): string[] {
    return this.records.map(({ key, value }) => `${String(key)} ${value === null ? 'null' : String(value)}`)
  }
}
