// The arguments and results of `produce`, `records` and the calls that wait.

export type HeaderValue = string | Uint8Array | null

export interface RecordToProduce {
  readonly key?: unknown
  /**
   * Bytes are written as they are, and null is a tombstone. Anything else is encoded by the topic's schema; without
   * one, a string is written as UTF-8 and other values as JSON. The same holds for `key`.
   */
  readonly value: unknown
  /** The record headers. An array value writes one header per element. */
  readonly headers?: Readonly<Record<string, HeaderValue | readonly HeaderValue[]>> | undefined
  /** The target partition. Default: by the key's murmur2 hash, or round-robin from partition 0 without a key. */
  readonly partition?: number | undefined
  /** Default: the broker's time. */
  readonly timestamp?: number | Date | undefined
}

/** A record to produce. A string or byte array is shorthand for `{ value }`. */
export type Producible = string | Uint8Array | RecordToProduce

export interface ProducedRecord {
  readonly partition: number
  readonly offset: number
}

export interface TopicRecord<Value = unknown> extends ProducedRecord {
  readonly timestamp: number
  readonly key: unknown
  /** The decoded value, or null for a tombstone. */
  readonly value: Value
  /** The record headers, as text or, if binary, as bytes. The values of a repeated header form an array. */
  readonly headers: Readonly<Record<string, HeaderValue | readonly HeaderValue[]>>
}

export interface RecordsOptions<Value = unknown> {
  /** The partition to read. Default: all partitions. */
  readonly partition?: number
  /** Default: 'read_committed'. */
  readonly isolation?: 'read_committed' | 'read_uncommitted'
  /**
   * The form of keys and values. The default, 'auto', decodes by schema, parses JSON objects and arrays, and returns
   * other text as a string and binary data as a Buffer. With 'buffer', header values are Buffers too.
   */
  readonly as?: 'auto' | 'string' | 'buffer'
  /** A filter: only records for which it returns true are included. */
  readonly where?: (record: TopicRecord<Value>) => boolean
}

export interface WaitOptions {
  /** Default: 4,000, below the test timeout of Vitest and Jest. */
  readonly timeoutMs?: number
}

export interface WaitForRecordsOptions<Value = unknown> extends RecordsOptions<Value>, WaitOptions {
  /** The minimum number of records to wait for. Default: 1. */
  readonly count?: number
}

export interface WaitForLagOptions extends WaitOptions {
  /** The highest total lag to accept. Default: 0. */
  readonly max?: number
  /** The topics whose lag counts. Default: those that the group is assigned or has committed offsets for. */
  readonly topics?: readonly string[]
}

/** By topic and partition: `{ orders: { 0: 12 } }`. */
export type CommittedOffsets = Record<string, Record<number, number>>
