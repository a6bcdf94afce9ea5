// Reads a partition while producers append to it and retention deletes its oldest records.
import { EARLIEST, LATEST, listOffsets } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import type { ComparedLog } from './compare-copy.ts'
import { type LogRead, type LogRecord, readLog } from './read-records.ts'

/** How often a read without an end looks up the last stable offset. Producers may be faster than the reader. */
const END_LOOKUPS = 3

export class LiveLog implements ComparedLog {
  start = 0
  readonly #cluster: ClusterClient
  readonly #log: Omit<LogRead, 'start' | 'end'>

  constructor(cluster: ClusterClient, log: Omit<LogRead, 'start' | 'end'>) {
    this.#cluster = cluster
    this.#log = log
  }

  async refreshStart(): Promise<void> {
    this.start = await this.#offset(EARLIEST, false)
  }

  highWatermark(): Promise<number> {
    return this.#offset(LATEST, false)
  }

  lastStableOffset(): Promise<number> {
    return this.#offset(LATEST, true)
  }

  async *read(start: number, end?: number): AsyncGenerator<LogRecord, number> {
    let offset = start
    if (end === undefined) {
      for (let round = 0; round < END_LOOKUPS; round++) offset = yield* this.read(offset, await this.lastStableOffset())
      return offset
    }
    while (offset < end) {
      try {
        for await (const record of readLog(this.#cluster, { ...this.#log, start: offset, end, isEndStable: true })) {
          offset = record.offset + 1
          yield record
        }
        return end
      } catch (error) {
        if (!(error instanceof BrokerError && error.code === Errors.OFFSET_OUT_OF_RANGE.code)) throw error
        await this.refreshStart()
        if (this.start <= offset) throw error
        offset = this.start
      }
    }
    return offset
  }

  async #offset(timestampMs: number, isCommitted: boolean): Promise<number> {
    const { topic, partition } = this.#log
    const offsets = await listOffsets(this.#cluster, topic, { partitions: [partition], timestampMs, isCommitted })
    return offsets.get(partition) as number
  }
}
