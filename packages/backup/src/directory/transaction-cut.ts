// Keeps transactions atomic in the copy of a running broker's files. All markers of a commit have the same timestamp.
// The backup picks a cutoff time, waits until the markers of all earlier commits are written, and turns later commit
// markers into abort markers in the copy. It also truncates the groups' state at that time, because a later offset
// commit or job acknowledgement may rely on such a commit.
import fs from 'node:fs'
import type { Clock } from '@streambus/base'
import { lockHolder } from '@streambus/base/node'
import { sleep } from '@streambus/base/scheduling'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import {
  buildEndMarker,
  forEachRecord,
  isControl,
  RecordBatchBuilder,
  readBaseOffset,
  readLastOffset,
  readLeaderEpoch,
  readMaxTimestamp,
  readProducerEpoch,
  readProducerId,
  readRecordCount,
  stampOffsetAndEpoch
} from '@streambus/protocol/records'
import { decodeTransactionRecord, encodeTransactionRecord } from '@streambus/protocol/transaction-records'
import { appendAsCoordinator, endOpenTransactions } from '../offline-log.ts'
import { copiedLogEditor } from './copied-logs.ts'
import type { LogsCopy } from './copy-logs.ts'
import { type CopiedPartition } from './copy-logs.ts'
import type { Change, MirroredBatch } from './partition-mirror.ts'

const ATTEMPTS_MAX = 20
const MARKERS_MS_MAX = 3_000
const POLL_MS = 5
/** The wall clock may lag the monotonic clock by this much through rounding. More means that it was set back. */
const CLOCK_SLACK_MS = 2
const COMMIT = 1
/** Kafka's id of the transaction state PrepareCommit. */
export const PREPARE_COMMIT = 2

/** The abort marker that replaces a commit marker in the copy. */
type AbortMarker = MirroredBatch

/** The changes that take one partition of the copy back to the cutoff time. */
interface PartitionCut {
  readonly replacements: AbortMarker[]
  /** The offset at which the log is truncated, or Infinity. */
  endOffset: number
  /** The producers that committed before the cutoff, but whose marker is truncated. */
  readonly committedProducerIds: number[]
}
type Cuts = ReadonlyMap<CopiedPartition, PartitionCut>

export interface TransactionCut {
  /** Aborts the open transactions in the finished copy, deletes all transactional ids, and fsyncs the logs. */
  abortOpenTransactions(onStep: () => void): void
}

/**
 * Aborts, in the copy, the transactions that committed after a cutoff time. Call right after `copy.refresh`. Returns
 * null if `__transaction_state` is unchanged since that refresh: the copy is then as consistent as the files after a
 * crash.
 */
export async function cutTransactions(copy: LogsCopy, clock: Clock): Promise<TransactionCut | null> {
  const states = new TransactionStates(copy)
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    if ((await copy.refresh(TRANSACTIONS_TOPIC)).size === 0) return null
    const cuts = await attemptCut(copy, states, clock)
    if (cuts === null) continue
    for (const { replacements } of cuts.values()) replacements.forEach(replaceMarker)
    return { abortOpenTransactions: onStep => abortOpenTransactions({ copy, states, cuts }, clock, onStep) }
  }
  const reasons = 'commits do not complete, or compaction replaces their segments faster than they are copied'
  throw new Error(
    `the backup cannot be made transactionally consistent: ${reasons}. Use \`streambus backup --cluster\``
  )
}

/** Returns null if the attempt has failed. Always ends with a refresh of the whole copy. */
async function attemptCut(copy: LogsCopy, states: TransactionStates, clock: Clock): Promise<Cuts | null> {
  const dataPartitions = (): CopiedPartition[] => copy.partitions.filter(({ topic }) => topic !== TRANSACTIONS_TOPIC)
  const lockHolders = (): string => copy.directories.map(({ from }) => lockHolder(`${from}/.lock`)).join()
  const awaitMarkers = async (): Promise<boolean> => {
    const deadlineMs = clock.monotonicMs() + MARKERS_MS_MAX
    for (let isDone: (() => boolean) | undefined; clock.monotonicMs() < deadlineMs; await sleep(clock, POLL_MS)) {
      await copy.refresh(TRANSACTIONS_TOPIC)
      states.read()
      isDone ??= states.pendingCommits()
      if (isDone()) return true
    }
    return false
  }
  const holdersBefore = lockHolders()
  // Refresh twice, so that little is left to copy after the cutoff time is chosen.
  for (let round = 0; round < 2; round++) {
    await copy.refresh()
    for (const { mirror } of dataPartitions()) mirror.skipBatches()
  }
  // Wait for pending markers before choosing the cutoff, because their commits may already be acknowledged.
  const hasEarlierMarkers = await awaitMarkers()
  const cutMs = clock.wallMs()
  const monotonicMs = clock.monotonicMs()
  await sleep(clock, POLL_MS)
  const hasAllMarkers = hasEarlierMarkers && (await awaitMarkers())
  const changes = await copy.refresh(undefined, true)
  states.read()
  const isClockSetBack = clock.wallMs() - cutMs < clock.monotonicMs() - monotonicMs - CLOCK_SLACK_MS
  // If a `.lock` file has a new owner, the broker has restarted and may have rewritten markers with new timestamps.
  if (!hasAllMarkers || isClockSetBack || lockHolders() !== holdersBefore) return null
  const cuts = new Map<CopiedPartition, PartitionCut>()
  for (const partition of dataPartitions()) {
    const cut = cutOf(partition, changes.get(partition), cutMs)
    if (cut === null) return null
    cuts.set(partition, cut)
  }
  return cuts
}

/** Returns null if compaction may have replaced earlier records with records that the cut discards. */
function cutOf({ topic, mirror }: CopiedPartition, change: Change | undefined, cutMs: number): PartitionCut | null {
  const cut: PartitionCut = { replacements: [], endOffset: Number.POSITIVE_INFINITY, committedProducerIds: [] }
  let isCompacted = change === 'replaced'
  let nextOffset: number | undefined
  for (const { bytes, ...location } of mirror.newBatches()) {
    const baseOffset = readBaseOffset(bytes, 0)
    isCompacted ||= baseOffset !== (nextOffset ?? baseOffset)
    nextOffset = readLastOffset(bytes, 0) + 1
    isCompacted ||= readRecordCount(bytes, 0) !== nextOffset - baseOffset
    const isLate = readMaxTimestamp(bytes, 0) > cutMs
    const abortMarker = isControl(bytes, 0) ? abortFor(bytes) : null
    if (isLate && topic === OFFSETS_TOPIC) cut.endOffset = Math.min(cut.endOffset, baseOffset)
    if (!isLate && baseOffset > cut.endOffset) {
      // Only a marker can be older than the batch before it, unless the coordinator's clock was set back.
      if (!isControl(bytes, 0)) return null
      if (abortMarker !== null) cut.committedProducerIds.push(readProducerId(bytes, 0))
    }
    if (!isLate || abortMarker === null) continue
    // A different size means that compaction has rewritten the marker to add a delete horizon.
    isCompacted ||= abortMarker.length !== bytes.length
    cut.replacements.push({ ...location, bytes: abortMarker })
  }
  return isCompacted && (cut.replacements.length > 0 || Number.isFinite(cut.endOffset)) ? null : cut
}

/**
 * Builds the abort marker that replaces a commit marker; null for any other marker. Key: int16 version, int16 type;
 * value: int16 version, int32 coordinator epoch.
 */
function abortFor(marker: Buffer): Buffer | null {
  let abortMarker: Buffer | null = null
  forEachRecord(marker, {}, ({ key, value, timestamp }) => {
    if (key?.readInt16BE(2) !== COMMIT || value === null) return
    const producer = { producerId: readProducerId(marker, 0), producerEpoch: readProducerEpoch(marker, 0) }
    abortMarker = buildEndMarker({ ...producer, isCommit: false, coordinatorEpoch: value.readInt32BE(2), timestamp })
    stampOffsetAndEpoch(abortMarker, 0, readBaseOffset(marker, 0), readLeaderEpoch(marker, 0))
  })
  return abortMarker
}

function replaceMarker({ path, position, bytes }: AbortMarker): void {
  const descriptor = fs.openSync(path, 'r+')
  try {
    fs.writeSync(descriptor, bytes, 0, bytes.length, position)
  } finally {
    fs.closeSync(descriptor)
  }
  // The transaction index lacks this abort. The log rebuilds the index when it is opened.
  fs.rmSync(path.replace(/\.log[.a-z]*$/, '.txnindex'), { force: true })
}

function abortOpenTransactions(
  { copy, states, cuts }: { copy: LogsCopy; states: TransactionStates; cuts: Cuts },
  clock: Clock,
  onStep: () => void
): void {
  const timestamp = clock.wallMs()
  const editLog = copiedLogEditor(copy, clock)
  for (const partition of copy.partitions) {
    editLog(partition, log => {
      const cut = cuts.get(partition)
      if (cut !== undefined) log.truncateTo(cut.endOffset)
      endOpenTransactions(log, timestamp, cut?.committedProducerIds)
      for (const transactionalId of states.idsIn(partition)) {
        const tombstone = { ...encodeTransactionRecord({ transactionalId, value: null }), headers: [], timestamp }
        appendAsCoordinator(log, new RecordBatchBuilder().append(tombstone).build())
      }
    })
    onStep()
  }
}

interface TransactionState {
  /** The offset of the transactional id's latest record in `__transaction_state`. */
  readonly offset: number
  readonly status: number | null
}

/** Reads the copy of `__transaction_state`, to list the transactional ids and the commits that lack markers. */
class TransactionStates {
  readonly #copy: LogsCopy
  readonly #byPartition = new Map<CopiedPartition, Map<string, TransactionState>>()

  constructor(copy: LogsCopy) {
    this.#copy = copy
  }

  /** Returns a predicate that is true once `read` has seen all currently pending commits complete. */
  pendingCommits(): () => boolean {
    const preparedCommits = [...this.#byPartition.values()].flatMap(states =>
      [...states].filter(([, { status }]) => status === PREPARE_COMMIT).map(([id, state]) => ({ states, id, state }))
    )
    return () => preparedCommits.every(({ states, id, state }) => states.get(id) !== state)
  }

  idsIn(partition: CopiedPartition): string[] {
    return [...(this.#byPartition.get(partition) ?? [])].filter(([, { status }]) => status !== null).map(([id]) => id)
  }

  /** Reads the records that were copied since the last call. */
  read(): void {
    for (const partition of this.#copy.partitions.filter(({ topic }) => topic === TRANSACTIONS_TOPIC)) {
      const states = this.#byPartition.get(partition) ?? new Map<string, TransactionState>()
      this.#byPartition.set(partition, states)
      for (const { bytes } of partition.mirror.newBatches()) {
        if (readRecordCount(bytes, 0) === 0) continue
        forEachRecord(bytes, {}, ({ key, value, offset }) => {
          const record = key === null ? null : decodeTransactionRecord(key, value)
          // Skip records that were seen before, because a segment is read again after compaction.
          if (record === null || offset <= (states.get(record.transactionalId)?.offset ?? -1)) return
          states.set(record.transactionalId, { offset, status: record.value?.transactionStatus ?? null })
        })
      }
    }
  }
}
