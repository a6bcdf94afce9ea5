// The planted bugs that lose, restore or misread records of a log: in fsyncs, recovery, truncation and compaction.
import { bug, killedBy, type NamedMutant } from './mutant.ts'

const FLUSHER = 'storage-log/src/flush/flusher.ts'
const INTERRUPTED_ROLLS = 'storage-log/src/recovery/interrupted-rolls.ts'
const JOURNAL = 'storage-log/src/journal/journal.ts'
const PRODUCER_STATE = 'storage-log/src/producer/producer-state.ts'
const RECOVERY_SCAN = 'storage-log/src/recovery/recovery-scan.ts'
const SEALED_LOOKUP = 'storage-log/src/segment/sealed-lookup.ts'
const SEGMENT = 'storage-log/src/segment/segment.ts'
const SEGMENT_FILE = 'storage-log/src/segment/segment-file.ts'
const SEGMENT_INDEXES = 'storage-log/src/segment/segment-indexes.ts'
const TRANSACTIONS = 'storage-log/src/compaction/transactions.ts'

export const PLANTED_LOG_BUGS: readonly NamedMutant[] = [
  ...killedBy('packages/storage-log/test/planted/syncs.test.ts', [
    bug('1', 'acknowledged before the sync has ended', FLUSHER, {
      within: 'syncFile',
      text: 'this.segment.sync(this.#fileSynced)',
      replacement: 'this.#durable = this.#target; this.notifyListeners(); this.segment.sync(this.#fileSynced)'
    }),
    bug('2', 'an fsync in flight is counted for later writes', FLUSHER, {
      within: 'synced',
      text: 'Math.max(this.#durable, this.#target)',
      replacement: 'this.#source.logEndOffset()'
    }),
    bug('2b', 'a file is closed because an fsync in flight is counted for later writes', SEGMENT_FILE, {
      within: '#startSync',
      text: 'Math.max(this.#syncedWrites, covered)',
      replacement: 'this.#writes'
    }),
    bug('24', 'a sync is tried again after an error', FLUSHER, {
      within: 'synced',
      text: 'this.#onFatal(error)',
      replacement: 'this.#isStopped = false; this.request()'
    }),
    bug('24b', 'a failed sync at a roll is tried again', 'storage-log/src/log-rolls.ts', {
      within: '#onFailed',
      text: 'if (!isTransient(error)) return this.#options.onFatal(error)',
      replacement: ''
    }),
    bug('37', 'a roll does not sync the old segment', 'storage-log/src/segment/pending-roll.ts', {
      within: 'completeRoll',
      text: 'if (!oldSegment.isSynced) yield fsyncOf(oldSegment)',
      replacement: ''
    }),
    bug('42', 'a short write on a full disk is not truncated', 'storage-log/src/log-tail.ts', {
      within: '#handleWriteError',
      text: 'this.#discardFailedWrite()',
      replacement: 'void 0'
    }),
    bug('43', 'the recovery point is above the durable end', 'storage-log/src/log.ts', {
      within: 'recoveryPoint',
      text: 'this.#flusher.durableEndOffset',
      replacement: 'this.logEndOffset'
    })
  ]),
  ...killedBy('packages/broker/test/planted/acknowledge.test.ts', [
    bug('1b', 'writes are acknowledged up to the log end under the synced policy', 'replica/leadership.ts', {
      within: '#advanceHighWatermark',
      text: 'watermark.highWatermark',
      replacement: 'log.logEndOffset'
    }),
    bug('1c', 'the high watermark is the log end under the synced policy', 'replica/leadership.ts', {
      within: '#localOffset',
      text: "settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset",
      replacement: 'log.logEndOffset'
    }),
    bug('1d', 'a written batch is committed at once under the synced policy', 'replica/leadership.ts', {
      within: 'whenCommitted',
      text: 'if (appended.lastOffset < highWatermark) return waiter.committed()',
      replacement: 'return waiter.committed()'
    }),
    bug('1e', 'the high watermark falls when the flush policy changes', 'replica/watermark.ts', {
      within: 'advance',
      text: 'ackedOffset <= this.#highWatermark',
      replacement: 'ackedOffset === this.#highWatermark'
    }),
    bug('1f', 'records above the high watermark can be deleted', 'replica/leadership.ts', {
      within: 'deleteRecordsBefore',
      text: 'target > highWatermark',
      replacement: 'target > log.logEndOffset'
    }),
    bug('28d', 'a transaction counts as decided before its marker is committed', 'replica/watermark.ts', {
      within: 'markerAppended',
      text: 'markerOffset >= this.#highWatermark',
      replacement: 'markerOffset < 0'
    }),
    bug('27', 'a batch begins a transaction that has ended since its coordinator verified it', PRODUCER_STATE, {
      within: 'checkVerificationGuard',
      text: 'admission === (entry?.markerOffset ?? -1)',
      replacement: 'admission > -2'
    }),
    bug('27b', 'a late copy of a marker ends the next transaction', 'replica/leadership.ts', {
      within: 'appendMarker',
      text: 'marker.endsEpoch === true',
      replacement: 'marker.endsEpoch !== marker.endsEpoch'
    })
  ]),
  ...killedBy('packages/storage-log/test/journal/journal.test.ts', [
    bug('1g', 'the journal restores truncated records', FLUSHER, {
      within: 'invalidateJournal',
      text: 'this.#journal?.invalidate([this.name])',
      replacement: ''
    }),
    bug('1h', 'a file of the journal is used again before the logs in it are synced', JOURNAL, {
      within: '#rotate',
      text: 'if (!this.#pacer.isDone) return',
      replacement: ''
    }),
    bug('1i', 'records that startup has restored from the journal count as fsynced', FLUSHER, {
      within: 'constructor',
      text: 'if (this.#journal?.join(this) === true) this.segment.markUnsynced()',
      replacement: 'this.#journal?.join(this)'
    }),
    bug('1j', 'an extended journal entry lacks the later writes that it reports as durable', FLUSHER, {
      within: 'extend',
      text: 'this.#coverAll()',
      replacement: 'this.#target = this.#source.logEndOffset()'
    }),
    bug('1k', 'a journal entry is extended after its frame was written', JOURNAL, {
      within: '#write',
      text: 'this.#current',
      replacement:
        '{ sync: done => this.#current.sync(error => { for (const log of logs) log.extend(); done(error) }) }'
    }),
    bug('1l', 'a log that outgrew its journal entry is reported as durable without an fsync', JOURNAL, {
      within: '#extendQueuedEntries',
      text: 'log.syncFile()',
      replacement: 'log.synced(null)'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/names.test.ts', [
    bug('14', 'the clean marker is not deleted at the start', 'storage-log/src/directory/clean-shutdown.ts', {
      within: 'take',
      text: 'this.#disk.unlink(path)',
      replacement: ''
    }),
    bug('14b', 'the clean marker comes back after a power loss', 'storage-log/src/directory/clean-shutdown.ts', {
      within: 'take',
      text: 'this.#disk.syncDirectory(this.#directory)',
      replacement: ''
    }),
    bug('16', 'a replaced file is renamed without a sync of its directory', 'base/src/disk.ts', {
      within: 'replaceWhole',
      text: 'disk.syncDirectory(parentOf(path))',
      replacement: ''
    }),
    bug('16b', 'a replaced file is renamed before it is synced', 'base/src/disk.ts', {
      within: 'replaceWhole',
      text: 'file.syncNow()',
      replacement: ''
    }),
    bug('16c', 'the name of a new segment is not synced', 'storage-log/src/segment/segment-lifecycle.ts', {
      within: 'createSegment',
      text: 'context.disk.syncDirectory(context.directory)',
      replacement: ''
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/rolls.test.ts', [
    bug('37b', 'records count as durable before the roll of their segment is', 'storage-log/src/log-layout.ts', {
      within: 'lastOnDisk',
      text: 'this.pendingRolls[this.isOldestRollDurable ? 1 : 0]?.oldSegment ?? this.segments.active',
      replacement: 'this.segments.active'
    }),
    bug('37c', 'a process crash loses the records of a pending roll', 'storage-log/src/recovery/recovery.ts', {
      within: 'recoverLog',
      text: 'pendingOffsets.length === 0',
      replacement: 'true'
    }),
    bug('37d', 'a pending segment is adopted after lost records', INTERRUPTED_ROLLS, {
      within: 'completeInterruptedRolls',
      text: 'oldSegment.endOffset !== baseOffset || oldSegment.sizeBytes === 0',
      replacement: 'false'
    }),
    bug('37e', 'a discarded pending segment returns after a second power loss', INTERRUPTED_ROLLS, {
      within: 'completeInterruptedRolls',
      text: 'disk.syncDirectory(directory)',
      replacement: ''
    }),
    bug('37f', 'the rename of a killed roll is not fsynced at startup', 'storage-log/src/recovery/recovery.ts', {
      within: 'mayHaveUnsyncedRename',
      text: 'plan.segments.at(-1) ?? 0',
      replacement: '0'
    }),
    bug('37g', 'the log start passes a pending roll', 'storage-log/src/log-retention.ts', {
      within: 'deleteRecordsBefore',
      text: 'if (offset >= this.#layout.pendingOffset) this.#tail.completeRolls()',
      replacement: ''
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/truncation.test.ts', [
    bug('43b', 'the recovery point is not lowered before a truncation', 'storage-log/src/log-layout.ts', {
      within: 'truncateTo',
      text: 'this.#options.lowerRecoveryPoint(endOffset)',
      replacement: ''
    }),
    bug('25', 'the producers are not read again after a truncation', 'storage-log/src/log-layout.ts', {
      within: '#finishTruncation',
      text: 'this.producers = loadProducerState(replay, endOffset)',
      replacement: ''
    }),
    bug('38', 'a snapshot above the log end is kept after a truncation', 'storage-log/src/log-layout.ts', {
      within: '#finishTruncation',
      text: 'this.snapshots.dropAbove(endOffset)',
      replacement: ''
    }),
    bug('38c', 'a deleted snapshot comes back after a power loss', 'storage-log/src/producer/producer-snapshot.ts', {
      within: 'dropAbove',
      text: 'this.#disk.syncDirectory(this.#directory)',
      replacement: ''
    }),
    bug('44', 'the seal of an index is trusted after a truncation', SEGMENT, {
      within: 'truncateTo',
      text: 'this.#deleteTransactionIndex()',
      replacement: ''
    }),
    bug('45', 'a truncation is not synced', 'storage-log/src/log-layout.ts', {
      within: 'truncateTo',
      text: 'active.syncNow()',
      replacement: ''
    }),
    bug('46', 'an fsync in flight reports truncated records as durable', FLUSHER, {
      within: 'truncatedTo',
      text: 'this.#target = Math.min(this.#target, endOffset)',
      replacement: ''
    }),
    bug('46b', 'listeners miss fsyncs after a truncation', FLUSHER, {
      within: 'truncatedTo',
      text: 'this.#notified = Math.min(this.#notified, endOffset)',
      replacement: ''
    }),
    bug('46c', 'the durable end stays above a truncation', FLUSHER, {
      within: 'truncatedTo',
      text: 'this.#durable = endOffset',
      replacement: ''
    }),
    bug('47', 'a truncation over segments removes the oldest first', 'storage-log/src/log-layout.ts', {
      within: '#deleteNewestFirst',
      text: 'segments.toReversed()',
      replacement: 'segments'
    }),
    bug('48', 'leader epochs of truncated records are kept', 'storage-log/src/log-layout.ts', {
      within: '#finishTruncation',
      text: 'this.epochs.truncateFromEnd(endOffset)',
      replacement: ''
    })
  ]),
  ...killedBy('packages/storage-log/test/log-copy.test.ts', [
    bug('43c', 'the copy of a moved log is not fsynced', 'storage-log/src/log-copy.ts', {
      within: 'finish',
      text: 'file => file.syncNow()',
      replacement: 'file => {}'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/start.test.ts', [
    bug('23', 'a bad middle is treated as a torn tail', 'storage-log/src/recovery/bad-tail.ts', {
      within: 'classifyBadTail',
      text: "if (next < 0) return position === 0 && !beginsLikeABatch(file, endOffset) ? 'foreign' : 'torn'",
      replacement: "return position === 0 && !beginsLikeABatch(file, endOffset) ? 'foreign' : 'torn'"
    }),
    bug(
      '23b',
      'corruption below the recovery point is treated as a torn tail',
      'storage-log/src/recovery/bad-tail.ts',
      {
        within: 'classifyBadTail',
        text: "if (endOffset < options.recoveryPoint) return 'corrupt'",
        replacement: ''
      }
    ),
    bug('23c', 'the CRC of a batch that was not synced is not compared', RECOVERY_SCAN, {
      within: 'rejectionReason',
      text: 'expected.isUnsynced && !scanner.hasValidCrc()',
      replacement: 'false'
    }),
    bug('36', 'an accepted tail is not written again after an unclean start', RECOVERY_SCAN, {
      within: 'rewrite',
      text: 'file.write([part], at)',
      replacement: ''
    }),
    bug('36b', 'an accepted tail is not synced after an unclean start', 'storage-log/src/recovery/recovery.ts', {
      within: 'recoverActive',
      text: 'active.syncNow()',
      replacement: 'return true'
    }),
    bug('38b', 'a snapshot above the log end is kept after a power loss', 'storage-log/src/recovery/recovery.ts', {
      within: 'recoverSegments',
      text: 'snapshots.dropAbove(endOffset)',
      replacement: ''
    }),
    bug('44b', 'the seal of an index covers batches that were lost in a power loss', SEGMENT, {
      within: 'endReplay',
      text: 'if (this.#indexes.abortedUntil > this.endOffset) this.#indexes.rebuild()',
      replacement: ''
    }),
    bug('44c', 'a seal that recovery did not use is kept, and later covers other batches', SEGMENT, {
      within: 'endReplay',
      text: 'if (this.#indexes.footerEndOffset > this.endOffset) this.#deleteTransactionIndex()',
      replacement: ''
    }),
    bug('38d', 'snapshots are kept when a log begins again at its start', 'storage-log/src/recovery/recovery.ts', {
      within: 'resetToLogStart',
      text: 'snapshots.dropAbove(-1)',
      replacement: ''
    }),
    bug(
      '52',
      'a tail that was set aside is not fsynced before it is truncated',
      'storage-log/src/recovery/recovery.ts',
      {
        within: 'saveTornTail',
        text: 'copy.syncNow()',
        replacement: ''
      }
    ),
    bug('53', 'a checkpoint is trusted without verifying its checksum', 'storage-log/src/directory/checkpoints.ts', {
      within: 'parseCheckpoint',
      text: 'if (problem !== null) return { rows: [], problem }',
      replacement: ''
    }),
    bug('53b', 'an old checkpoint deletes a log that ends below its start', 'storage-log/src/recovery/recovery.ts', {
      within: 'decideLogStart',
      text: 'start.isOwn || start.offset <= endOffset ? start.offset : 0',
      replacement: 'start.offset'
    }),
    bug('49', 'deleted records come back after a crash', 'storage-log/src/recovery/recovery.ts', {
      within: 'findLogStart',
      text: 'if (offset !== null) return { offset, isOwn: true, problem }',
      replacement: ''
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/caches.test.ts', [
    bug('34', 'the index of a rolled segment is trusted without checking the batch', SEALED_LOOKUP, {
      within: 'floorWithin',
      text: 'isValid ? position : UNKNOWN',
      replacement: 'position'
    }),
    bug('34b', 'a loaded index is trusted without checking the batch', SEGMENT_INDEXES, {
      within: '#verifiedFloor',
      text: 'if (entry < 0 || this.#isEntryValid(entry)) return entry',
      replacement: 'return entry'
    }),
    bug('34c', 'crash recovery trusts the index without checking the batch', SEGMENT_INDEXES, {
      within: 'resume',
      text: 'header === null || !this.#isEntryValid(entry)',
      replacement: 'header === null'
    }),
    bug('34d', 'a corrupt transaction index is trusted', 'storage-log/src/lookup/transaction-index.ts', {
      within: 'decodeTransactionIndex',
      text: 'if (bytes.readUInt32BE(crcAt) !== crc32c(bytes.subarray(0, crcAt))) return null',
      replacement: ''
    }),
    bug('34e', 'a seal that is older than the index is trusted for the whole index', SEGMENT_INDEXES, {
      within: '#loadFiles',
      text: 'this.#offsets.floorByOffset(footer.endOffset - 1 - this.#segment.baseOffset)',
      replacement: 'this.#offsets.count - 1'
    })
  ]),
  ...killedBy('packages/broker/test/controller/quorum/metadata-quorum.test.ts', [
    bug('54', 'metadata is trusted without its CRC after a clean stop', 'controller/quorum/legacy-metadata.ts', {
      within: 'batchProblem',
      text: 'crc !== readCrc(batch, 0)',
      replacement: 'false'
    })
  ]),
  ...killedBy('packages/storage-log/test/recovery/find-holes.test.ts', [
    bug('55', 'a segment that ends too early is passed over', 'storage-log/src/recovery/find-holes.ts', {
      within: 'findHoles',
      text: 'recordedEnd >= endOffset',
      replacement: 'true'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/deletion.test.ts', [
    bug('22', 'a prefix is deleted before the log start is persisted', 'storage-log/src/log-start.ts', {
      within: 'raise',
      text: 'this.storeNow(offset)',
      replacement: ''
    }),
    bug('39', 'retention deletes at or above the high watermark', 'storage-log/src/retention.ts', {
      within: 'countExpired',
      text: 'isEmptyActive || segment.endOffset > input.deletableEndOffset',
      replacement: 'isEmptyActive'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/reads.test.ts', [
    bug('35', 'a read buffer is given back before it is released', 'storage-log/src/segment/read.ts', {
      within: 'readBatches',
      text: 'new PooledRead(pool, pooled, endBytes, nextOffset)',
      replacement: 'pool.give(pooled), new PooledRead(UNPOOLED_BUFFERS, pooled, endBytes, nextOffset)'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/stable-offset.test.ts', [
    bug('28', 'the last stable offset ignores the oldest open transaction', PRODUCER_STATE, {
      within: 'firstUndecidedOffset',
      text: 'this.#open.values()',
      replacement: '[...this.#open.values()].reverse()'
    }),
    bug('28b', 'the last stable offset ignores a transaction that was open at the restart', PRODUCER_STATE, {
      within: 'restore',
      text: 'this.#open.set(entry.producerId, entry)',
      replacement: ''
    }),
    bug('26', 'a marker of an old coordinator is taken', PRODUCER_STATE, {
      within: 'checkMarker',
      text: 'if (coordinatorEpoch >= entry.coordinatorEpoch) return',
      replacement: 'return'
    }),
    bug('28c', 'the index of aborted transactions ignores open ones', PRODUCER_STATE, {
      within: 'applyMarker',
      text: 'undecided < 0 ? offset + 1 : undecided',
      replacement: 'offset + 1'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/compaction.test.ts', [
    bug('33', 'compaction past the last stable offset', 'storage-log/src/compaction/plan.ts', {
      within: 'firstUncleanableOffset',
      text: 'Math.min(input.lastStableOffset, input.highWatermark, input.durableEndOffset, active.baseOffset)',
      replacement: 'Math.min(input.highWatermark, input.durableEndOffset, active.baseOffset)'
    }),
    bug('33b', 'compaction past the high watermark', 'storage-log/src/compaction/plan.ts', {
      within: 'firstUncleanableOffset',
      text: 'Math.min(input.lastStableOffset, input.highWatermark, input.durableEndOffset, active.baseOffset)',
      replacement: 'Math.min(input.lastStableOffset, input.durableEndOffset, active.baseOffset)'
    }),
    bug('33c', 'compaction past the durable end', 'storage-log/src/compaction/plan.ts', {
      within: 'firstUncleanableOffset',
      text: 'Math.min(input.lastStableOffset, input.highWatermark, input.durableEndOffset, active.baseOffset)',
      replacement: 'Math.min(input.lastStableOffset, input.highWatermark, active.baseOffset)'
    }),
    bug('33d', 'compaction trusts a marker that can still be truncated', TRANSACTIONS, {
      within: 'scanFile',
      text: 'if (batch.baseOffset >= scan.decidedOffset) return false',
      replacement: ''
    }),
    bug('33e', 'compaction takes aborted records for committed ones', TRANSACTIONS, {
      within: 'isAborted',
      text: 'this.#ongoing.has(batch.producerId)',
      replacement: 'false'
    }),
    bug('33f', 'compaction of an undecided transaction', TRANSACTIONS, {
      within: 'findAborted',
      text: 'Math.min(scan.upToOffset, undecidedSegment?.baseOffset ?? Number.MAX_SAFE_INTEGER)',
      replacement: 'scan.upToOffset'
    }),
    bug('41', 'a tombstone is dropped before its time', 'storage-log/src/compaction/batch-filter.ts', {
      within: 'chooseAction',
      text: 'this.#select(reader, isExpired)',
      replacement: 'this.#select(reader, horizonMs >= 0)'
    })
  ]),
  ...killedBy('packages/storage-log/test/planted/swaps.test.ts', [
    bug('40', 'a swap without a manifest', 'storage-log/src/compaction/swap.ts', {
      within: 'commitSwap',
      text: 'disk.rename(`${directory}/${manifestName(base)}${CLEANED_SUFFIX}`, `${directory}/${manifestName(base)}`)',
      replacement: 'disk.unlink(`${directory}/${manifestName(base)}${CLEANED_SUFFIX}`)'
    }),
    bug('40b', 'a swap whose manifest is not synced before the renames', 'storage-log/src/compaction/swap.ts', {
      within: 'completeSwap',
      text: 'yield directoryFsync(disk, directory)',
      replacement: ''
    }),
    bug('40c', 'the manifest of a swap goes before the old segments', 'storage-log/src/compaction/swap-plan.ts', {
      within: 'planCompletion',
      text: 'replaced.length > 1',
      replacement: 'remove(manifestName(base), names, steps), replaced.length > 1'
    }),
    bug('40e', 'the manifest of an old swap comes back after a power loss', 'storage-log/src/compaction/swap-plan.ts', {
      within: 'planCompletion',
      text: 'remove(manifestName(base), names, steps)',
      replacement: 'return remove(manifestName(base), names, steps)'
    }),
    bug('40d', 'a swap of cleaned bytes that were not synced', 'storage-log/src/compaction/cleaned-segment.ts', {
      within: 'finish',
      text: 'this.#file.syncNow()',
      replacement: ''
    }),
    bug('51', 'a round that read before a truncation is swapped in after it', 'storage-log/src/log.ts', {
      within: '#swapSteps',
      text: 'generation === this.#generation',
      replacement: 'generation >= 0'
    })
  ]),
  ...killedBy('packages/storage-log/test/held-files.test.ts', [
    bug('40h', 'a log stays open after a held file has failed its swap halfway', 'storage-log/src/log.ts', {
      within: '#swapSteps',
      text: 'this.#layout.isPartlySwapped',
      replacement: 'false'
    })
  ])
]
