// What one broker's disk holds of one partition, as the oracle last saw it. It outlives the broker's processes.
import {
  isControl,
  isTransactional,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLastSequence,
  readLeaderEpoch,
  readProducerEpoch,
  readProducerId,
  readRecordCount
} from '@streambus/protocol/records'
import type { Replica } from '../parts.ts'
import { type LogWrite, takeWrites } from './log-writes.ts'

/** One offset of one batch. All replicas that have it share the object. */
export interface StoredRecord {
  readonly offset: number
  readonly epoch: number
  readonly kind: 'plain' | 'transactional' | 'marker'
  readonly producerId: number
  readonly producerEpoch: number
  /** Of its batch, like `header`. */
  readonly lastSequence: number
  readonly header: Buffer
  /** It was committed at some time. An unclean election may have given it up since. */
  wasCommitted: boolean
  /** DeleteRecords or retention may remove it. */
  isDeletable: boolean
}

/** By offset. A hole is a compaction gap, or lies below the offset at which the log began. */
export type Records = (StoredRecord | undefined)[]

export class ReplicaState {
  readonly id: number
  readonly #known: Map<string, StoredRecord>
  /** Valid below `endOffset`, also where the replica has deleted them. */
  records: Records = []
  /** Null: the broker is down, or the log is not open. */
  replica: Replica | null = null
  wasOpened = false
  startOffset = 0
  endOffset = 0
  durableEndOffset = 0
  highWatermark = 0
  /** −1: it does not lead. */
  leaderEpoch = -1
  /** Its records below are known to equal the committed ones. */
  comparedOffset = 0
  /** Its disk had a fault, and it has not joined the ISR since its last start. */
  isSuspect = false
  /** The process that closed its last log, if it knew that log to be damaged. */
  closedDamagedBy: object | null = null
  /** What the last `refresh` has seen disappear from the end, and from the start. */
  discarded: readonly StoredRecord[] = []
  deleted: readonly StoredRecord[] = []
  /** The high watermark before that `refresh`. */
  formerHighWatermark = 0
  #truncationCount = 0

  /** `known`: the partition's records, shared by its replicas. */
  constructor(id: number, known: Map<string, StoredRecord>) {
    this.id = id
    this.#known = known
  }

  /** False: nothing has changed. */
  refresh(replica: Replica, leaderEpoch: number): boolean {
    const { log, highWatermark, truncationCount } = replica
    const { logStartOffset, logEndOffset, durableEndOffset } = log
    const writes = takeWrites(log)
    const isSameReplica = replica === this.replica
    const isTruncated = isSameReplica && truncationCount !== this.#truncationCount
    const isSame =
      logStartOffset === this.startOffset &&
      logEndOffset === this.endOffset &&
      durableEndOffset <= this.durableEndOffset &&
      highWatermark === this.highWatermark &&
      leaderEpoch === this.leaderEpoch
    if (isSame && isSameReplica && !isTruncated && writes.length === 0) return false
    const had = isTruncated ? this.#between(this.startOffset, this.endOffset) : []
    const kept = Math.min(logEndOffset, ...writes.map(write => (write.kind === 'reset' ? 0 : write.fromOffset)))
    for (const write of writes) this.#apply(write, replica.settings.isCompacted)
    this.discarded = had.filter(({ offset }) => offset >= kept)
    this.deleted = isSameReplica && !isTruncated ? this.#between(this.startOffset, logStartOffset) : []
    this.comparedOffset = Math.min(this.comparedOffset, kept)
    // Recovery fsyncs again what was durable before, and reports it only then.
    this.durableEndOffset = Math.max(durableEndOffset, Math.min(this.durableEndOffset, kept))
    this.#truncationCount = truncationCount
    this.wasOpened = true
    this.formerHighWatermark = this.highWatermark
    Object.assign(this, { replica, highWatermark, leaderEpoch, startOffset: logStartOffset, endOffset: logEndOffset })
    return true
  }

  /** The disk was replaced by an earlier copy, which had `records`. */
  rollBack(records: Records): void {
    this.records = records.slice()
    this.comparedOffset = 0
    this.durableEndOffset = 0
  }

  #between(fromOffset: number, untilOffset: number): StoredRecord[] {
    return this.records.slice(fromOffset, Math.max(fromOffset, untilOffset)).filter(record => record !== undefined)
  }

  #apply(write: LogWrite, isCompacted: boolean): void {
    this.records.length = write.kind === 'reset' ? 0 : write.fromOffset
    if (write.kind === 'reset') return
    for (const header of write.headers.filter(each => readRecordCount(each, 0) > 0)) {
      const untilOffset = Math.min(readLastOffset(header, 0) + 1, write.untilOffset)
      for (let offset = Math.max(readBaseOffset(header, 0), write.fromOffset); offset < untilOffset; offset++) {
        // Compaction rewrites batches, and so changes their checksums.
        const key = `${readLeaderEpoch(header, 0)}/${offset}/${isCompacted ? '' : readCrc(header, 0)}`
        if (!this.#known.has(key)) this.#known.set(key, recordOf(header, offset))
        this.records[offset] = this.#known.get(key)
      }
    }
  }
}

function recordOf(header: Buffer, offset: number): StoredRecord {
  return {
    offset,
    epoch: readLeaderEpoch(header, 0),
    kind: isControl(header, 0) ? 'marker' : isTransactional(header, 0) ? 'transactional' : 'plain',
    producerId: readProducerId(header, 0),
    producerEpoch: readProducerEpoch(header, 0),
    lastSequence: readLastSequence(header, 0),
    header,
    wasCommitted: false,
    isDeletable: false
  }
}
