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
import { holds } from '../../kit/violation.ts'
import { LostRangeError, type Replica } from '../parts.ts'
import { type LogWrite, takeWrites } from './log-writes.ts'

/** One offset of one batch. All replicas that have it share the object. */
export interface StoredRecord {
  readonly offset: number
  readonly epoch: number
  readonly kind: 'plain' | 'transactional' | 'marker'
  readonly producerId: number
  readonly producerEpoch: number
  /** The last sequence number and the header of the record's batch. */
  readonly lastSequence: number
  readonly header: Buffer
  /** Whether the record was ever committed. An unclean election may have lost it since. */
  wasCommitted: boolean
  /** Whether DeleteRecords or retention may remove the record. */
  isDeletable: boolean
}

/** Records indexed by offset. Undefined in a compaction gap, and below the offset at which the log began. */
export type Records = (StoredRecord | undefined)[]

export class ReplicaState {
  readonly id: number
  readonly #recordsByKey: Map<string, StoredRecord>
  /** Entries below `endOffset` are valid, including records that the replica has since deleted. */
  records: Records = []
  /** Null if the broker is down or the log is not open. */
  replica: Replica | null = null
  wasOpened = false
  startOffset = 0
  endOffset = 0
  durableEndOffset = 0
  highWatermark = 0
  /** The epoch in which this replica leads, or −1 if it is not the leader. */
  leaderEpoch = -1
  /** Records below this offset are known to equal the committed ones. */
  comparedOffset = 0
  /** Whether the replica may lack records: its disk had a fault, and it has not joined the ISR since its last start. */
  isSuspect = false
  /** The broker process that last closed this log, if it knew that the log was corrupt. */
  closedDamagedBy: object | null = null
  /** The records that the last `refresh` found removed from the log's end (`discarded`) and start (`deleted`). */
  discarded: readonly StoredRecord[] = []
  deleted: readonly StoredRecord[] = []
  /** The high watermark before the last `refresh`. */
  formerHighWatermark = 0
  #truncationCount = 0
  #hasHadTransactions = false

  /** `recordsByKey` interns the partition's records, so that all replicas share the same objects. */
  constructor(id: number, recordsByKey: Map<string, StoredRecord>) {
    this.id = id
    this.#recordsByKey = recordsByKey
  }

  /** Updates this state from the replica. Returns false if nothing has changed. */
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
    const had = isTruncated ? this.#recordsBetween(this.startOffset, this.endOffset) : []
    const kept = Math.min(logEndOffset, ...writes.map(write => (write.kind === 'reset' ? 0 : write.fromOffset)))
    for (const write of writes) this.#apply(write, replica.settings.isCompacted)
    this.discarded = had.filter(({ offset }) => offset >= kept)
    this.deleted = isSameReplica && !isTruncated ? this.#recordsBetween(this.startOffset, logStartOffset) : []
    this.comparedOffset = Math.min(this.comparedOffset, kept)
    // After a restart, the log reports a lower durable offset until recovery has fsynced it again.
    this.durableEndOffset = Math.max(durableEndOffset, Math.min(this.durableEndOffset, kept))
    this.#truncationCount = truncationCount
    this.wasOpened = true
    this.formerHighWatermark = this.highWatermark
    Object.assign(this, { replica, highWatermark, leaderEpoch, startOffset: logStartOffset, endOffset: logEndOffset })
    this.#checkAvailability(replica)
    if (!isSameReplica && !this.isSuspect) this.#checkEpochs(replica)
    return true
  }

  /** A reopened log must know the leader epoch of each record, or its follower cannot detect a divergence. */
  #checkEpochs({ log, topic, index }: Replica): void {
    for (const { offset, epoch } of this.#recordsBetween(this.startOffset, this.endOffset)) {
      const what = (): string =>
        `${topic}-${index} on broker ${this.id} has epoch ${log.epochOf(offset)} at offset ${offset}, not ${epoch}`
      holds(log.epochOf(offset) === epoch, 'LEADER_EPOCHS', what)
    }
  }

  /** A replica withholds committed records only for a transaction, or for corruption that is still in its log. */
  #checkAvailability(replica: Replica): void {
    const { log, topic, index, highWatermark, lastStableOffset } = replica
    const name = `${topic}-${index} on broker ${this.id}`
    checkReadsBeforeLoss(replica, name)
    this.#hasHadTransactions ||= log.hasTransactions
    // A standby also withholds the records beyond its cut.
    if (lastStableOffset === highWatermark || replica.readOnlyMirror !== null) return
    this.#hasHadTransactions ||= [...this.#recordsByKey.values()].some(({ kind }) => kind !== 'plain')
    const what = `${name} has no transactions, but its last stable offset ${lastStableOffset} is not ${highWatermark}`
    holds(this.#hasHadTransactions, 'LAST_STABLE_OFFSET', () => what)
  }

  /** Called when the disk is rolled back to a snapshot that had `records`. */
  rollBack(records: Records): void {
    this.records = records.slice()
    this.comparedOffset = 0
    this.durableEndOffset = 0
  }

  #recordsBetween(fromOffset: number, untilOffset: number): StoredRecord[] {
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
        if (!this.#recordsByKey.has(key)) this.#recordsByKey.set(key, recordOf(header, offset))
        this.records[offset] = this.#recordsByKey.get(key)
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

/** A lost range must not fail a read that ends before it. This read is empty, so it does not touch the disk. */
function checkReadsBeforeLoss(replica: Replica, name: string): void {
  const { logStartOffset, logEndOffset, lostRanges } = replica.log
  for (const { fromOffset } of lostRanges) {
    const isInOtherRange = lostRanges.some(range => range.fromOffset < fromOffset && fromOffset < range.untilOffset)
    if (fromOffset < logStartOffset || fromOffset > logEndOffset || isInOtherRange) continue
    try {
      replica.read({ fromOffset, untilOffset: fromOffset, bytesMax: 1, minOneBatch: true }).release()
    } catch (error) {
      // After a failed truncation, the log refuses all reads.
      const what = `${name} refuses a read that ends before the lost offset ${fromOffset}`
      holds(!(error instanceof LostRangeError), 'LOST_RANGE', () => what)
    }
  }
}
