// Checks that producer snapshots are intact and agree with the batches of the log.
import { crc32c, DiskError } from '@streambus/base'
import { logFileName } from '../file-names.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import type { ProducerEntry } from '../producer/producer-entry.ts'
import { markerIn } from '../producer/producer-replay.ts'
import { ProducerState } from '../producer/producer-state.ts'
import { decodeSnapshot } from '../producer/snapshot-format.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { type AddIssue, reporterFor, type VerifyTarget } from './report.ts'
import { readLimited } from './small-file.ts'

const VERSION = 1
const SNAPSHOT_HEADER_BYTES = 10
const CRC_START = 6
const ENTRY_BYTES = 46

/** Returns the problem of a producer snapshot and its byte position, or null if the snapshot is valid. */
export function snapshotProblem(bytes: Buffer): { at: number; message: string } | null {
  if (bytes.length < SNAPSHOT_HEADER_BYTES)
    return { at: bytes.length, message: `${bytes.length} bytes are too few for a header` }
  const version = bytes.readInt16BE(0)
  if (version !== VERSION) return { at: 0, message: `version is ${version}, only ${VERSION} can be read` }
  const count = bytes.readInt32BE(CRC_START)
  const expectedBytes = SNAPSHOT_HEADER_BYTES + count * ENTRY_BYTES
  if (bytes.length !== expectedBytes) {
    return {
      at: Math.min(expectedBytes, bytes.length),
      message: `${count} entries take ${expectedBytes} bytes, there are ${bytes.length}`
    }
  }
  const crc = crc32c(bytes.subarray(CRC_START))
  const storedCrc = bytes.readUInt32BE(2)
  return crc === storedCrc ? null : { at: 2, message: `CRC is ${storedCrc}, but the computed CRC is ${crc}` }
}

/** Checks that each producer snapshot of a partition is valid and matches a replay of the batches before it. */
export class SnapshotsCheck {
  readonly #target: VerifyTarget
  /** The offsets of the snapshots, ascending. */
  readonly #offsets: readonly number[]
  #nextIndex = 0

  constructor(target: VerifyTarget, offsets: readonly number[]) {
    this.#target = target
    this.#offsets = offsets
  }

  /** Checks the snapshots up to `offset`. All batches below it must have been replayed. */
  checkUpTo(offset: number, replay: ProducerReplay | null): void {
    for (; this.#nextIndex < this.#offsets.length; this.#nextIndex++) {
      const snapshotOffset = this.#offsets[this.#nextIndex] as number
      if (snapshotOffset > offset) return
      this.#check(snapshotOffset, replay)
    }
  }

  /** Reports the snapshots beyond the log end offset, which describe records that no longer exist. */
  end(endOffset: number, isClean: boolean): void {
    for (; this.#nextIndex < this.#offsets.length; this.#nextIndex++) {
      const snapshotOffset = this.#offsets[this.#nextIndex] as number
      const severity = isClean ? 'damage' : 'warning'
      const addIssue = this.#check(snapshotOffset, null)
      addIssue(severity, 'bad-snapshot', -1, `it was taken at offset ${snapshotOffset}, the log ends at ${endOffset}`)
    }
  }

  #check(snapshotOffset: number, replay: ProducerReplay | null): AddIssue {
    const path = `${this.#target.directory}/${logFileName(snapshotOffset, 'snapshot')}`
    const addIssue = reporterFor(this.#target.report, path)
    const bytes = this.#read(path, addIssue)
    if (bytes === null) return addIssue
    const problem = snapshotProblem(bytes)
    if (problem !== null) addIssue('damage', 'bad-snapshot', problem.at, problem.message)
    else if (replay !== null) this.#compare(bytes, snapshotOffset, replay, addIssue)
    const producers = Math.max(0, Math.floor((bytes.length - SNAPSHOT_HEADER_BYTES) / ENTRY_BYTES))
    this.#target.report.file({ path, kind: 'snapshot', bytes: bytes.length, counts: { producers } })
    return addIssue
  }

  // oxlint-disable-next-line max-params -- one call, in the method above
  #compare(bytes: Buffer, snapshotOffset: number, replay: ProducerReplay, addIssue: AddIssue): void {
    const state = new ProducerState()
    decodeSnapshot(bytes, state, { nowMs: 0, fileMs: 0 })
    if (replay.isExact) return replay.compare(state, addIssue)
    addIssue('info', 'unchecked-snapshot', -1, 'not compared: not all batches below it are here')
    replay.resumeFromSnapshot(state, snapshotOffset)
  }

  #read(path: string, addIssue: AddIssue): Buffer | null {
    try {
      return readLimited(this.#target.disk, path, addIssue)
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error
      addIssue('info', 'unreadable', -1, 'it was deleted during verification')
      return null
    }
  }
}

const PROBLEMS_MAX = 20

/**
 * Replays producer and transaction state from the log start or from a snapshot. The state is exact while no batch is
 * missing. After corruption or a compaction gap, only the next snapshot makes it exact again.
 */
export class ProducerReplay {
  readonly #producersMax: number
  #state = new ProducerState()
  /** Offset at which the replay began. */
  knownFrom: number
  isExact: boolean
  /** Whether batches are missing, as after compaction, which may have removed aborted transactions. */
  hasOffsetGaps = false

  constructor(options: { baseOffset: number; producersMax: number }) {
    this.#producersMax = options.producersMax
    this.knownFrom = options.baseOffset
    this.isExact = options.baseOffset === 0
  }

  /** Replays a batch, whose bytes are `bytes`. Returns the aborted transaction if the batch is an abort marker. */
  apply(batch: StoredBatch, bytes: Buffer): AbortedTransaction | null {
    if (batch.producerId < 0) return null
    if (!batch.isControl) {
      this.#state.apply(batch, batch.lastOffset, 0)
      if (this.#state.size > this.#producersMax) this.#discardState()
      return null
    }
    const marker = markerIn(bytes, 0, batch)
    return marker === null ? null : this.#state.applyMarker(marker, batch.lastOffset, 0)
  }

  /** Marks the state as inexact, because batches are missing. */
  markInexact(): void {
    this.isExact = false
    this.hasOffsetGaps = true
  }

  /** Continues the replay from a snapshot's state. */
  resumeFromSnapshot(state: ProducerState, offset: number): void {
    this.#state = state
    this.knownFrom = offset
    this.isExact = true
  }

  /** Compares the replayed state with the snapshot taken at the same offset. */
  compare(snapshot: ProducerState, addIssue: AddIssue): void {
    let problems = 0
    for (const entry of snapshot.values()) {
      const replayedEntry = this.#state.get(entry.producerId)
      const problem = replayedEntry === undefined ? 'the log has no batch from it' : mismatchOf(entry, replayedEntry)
      if (problem !== null && problems++ < PROBLEMS_MAX) {
        addIssue('damage', 'bad-snapshot', -1, `producer ${entry.producerId}: ${problem}`)
      }
    }
    const missingCount = this.#state.size - snapshot.size + problems
    // A producer missing from the snapshot is not corruption: it may have expired (producer.id.expiration.ms), which
    // the log does not record.
    if (problems === 0 && missingCount > 0)
      addIssue('info', 'bad-snapshot', -1, `${missingCount} idle producers are no longer in it`)
  }

  #discardState(): void {
    this.#state = new ProducerState()
    this.isExact = false
  }
}

function mismatchOf(snapshot: ProducerEntry, replayedEntry: ProducerEntry): string | null {
  const pairs: readonly (readonly [string, number, number])[] = [
    ['epoch', snapshot.epoch, replayedEntry.epoch],
    ['last sequence', snapshot.lastSequence, replayedEntry.lastSequence],
    ['last offset', snapshot.lastOffset, replayedEntry.lastOffset],
    ['last timestamp', snapshot.lastTimestampMs, replayedEntry.lastTimestampMs],
    ['coordinator epoch', snapshot.coordinatorEpoch, replayedEntry.coordinatorEpoch],
    ['first offset of the open transaction', snapshot.txnFirstOffset, replayedEntry.txnFirstOffset]
  ]
  const mismatches = pairs.filter(([, snapshotValue, replayedValue]) => snapshotValue !== replayedValue)
  if (mismatches.length === 0) return null
  return mismatches
    .map(([name, snapshotValue, replayedValue]) => `${name} ${snapshotValue}, but the batches have ${replayedValue}`)
    .join('; ')
}
