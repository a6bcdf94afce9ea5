// Planted bugs that acknowledge records before they are safe on disk.
import type { Bug } from '../bug.ts'

const FLUSHER = 'packages/storage-log/src/flush/flusher.ts'
const LOG = 'packages/storage-log/src/log.ts'
const TAIL = 'packages/storage-log/src/log-tail.ts'
const LAYOUT = 'packages/storage-log/src/log-layout.ts'
const REPLACE_WHOLE = 'packages/base/src/disk.ts'
const MARKER = 'packages/storage-log/src/directory/clean-shutdown.ts'
const LEADERSHIP = 'packages/broker/src/replica/leadership.ts'
const ROLLS = 'packages/storage-log/test/planted/rolls.test.ts'
const SYNCS = 'packages/storage-log/test/planted/syncs.test.ts'
const NAMES = 'packages/storage-log/test/planted/names.test.ts'
const JOURNAL = 'packages/storage-log/src/journal/journal.ts'
const JOURNAL_TEST = 'packages/storage-log/test/journal/journal.test.ts'
const ACKNOWLEDGE = 'packages/broker/test/planted/acknowledge.test.ts'

/** These bugs acknowledge data that is not durable. */
export const DURABILITY_BUGS: readonly Bug[] = [
  {
    id: '1',
    name: 'acknowledged before the sync has ended',
    file: FLUSHER,
    edits: [
      [
        'this.segment.sync(this.#fileSynced)',
        'this.#durable = this.#target\n    this.notifyListeners()\n    this.segment.sync(this.#fileSynced)'
      ]
    ],
    test: SYNCS
  },
  {
    id: '1b',
    name: 'producers are answered up to the log end under the synced policy',
    file: LEADERSHIP,
    edits: [['this.#commits.advance(watermark.highWatermark,', 'this.#commits.advance(log.logEndOffset,']],
    test: ACKNOWLEDGE
  },
  {
    id: '1c',
    name: 'the high watermark is the log end under the synced policy',
    file: LEADERSHIP,
    edits: [["settings.flushPolicy === 'os' ? log.logEndOffset : log.durableEndOffset", 'log.logEndOffset']],
    test: ACKNOWLEDGE
  },
  {
    id: '1d',
    name: 'a written batch is committed at once under the synced policy',
    file: LEADERSHIP,
    edits: [['if (appended.lastOffset < highWatermark) return waiter.committed()', 'return waiter.committed()']],
    test: ACKNOWLEDGE
  },
  {
    id: '1e',
    name: 'the high watermark falls when the flush policy changes',
    file: 'packages/broker/src/replica/watermark.ts',
    edits: [
      ['if (ackedOffset <= this.#highWatermark) return false', 'if (ackedOffset === this.#highWatermark) return false']
    ],
    test: ACKNOWLEDGE
  },
  {
    id: '1f',
    name: 'records above the high watermark can be deleted',
    file: LEADERSHIP,
    edits: [['if (target < 0 || target > highWatermark)', 'if (target < 0 || target > log.logEndOffset)']],
    test: ACKNOWLEDGE
  },
  {
    id: '1g',
    name: 'what was cut comes back out of the journal',
    file: FLUSHER,
    edits: [['this.#journal?.invalidate([this.name])', '']],
    test: JOURNAL_TEST
  },
  {
    id: '1h',
    name: 'a file of the journal is used again before the logs in it are synced',
    file: JOURNAL,
    edits: [['if (!this.#pacer.isDone) return', '']],
    test: JOURNAL_TEST
  },
  {
    id: '1i',
    name: 'what a start has put back counts as synced',
    file: FLUSHER,
    edits: [['if (this.#journal?.join(this) === true) this.segment.markUnsynced()', 'this.#journal?.join(this)']],
    test: JOURNAL_TEST
  },
  {
    id: '1j',
    name: 'an extended journal entry lacks the later writes that it reports as durable',
    file: FLUSHER,
    edits: [
      [
        'if (!this.#isRequested) return\n    this.#coverAll()',
        'if (!this.#isRequested) return\n    this.#target = this.#source.logEndOffset()'
      ]
    ],
    test: JOURNAL_TEST
  },
  {
    id: '1k',
    name: 'a journal entry is extended after its frame was written',
    file: JOURNAL,
    edits: [['this.#current.sync(error => {', 'this.#current.sync(error => {\nfor (const log of logs) log.extend()']],
    test: JOURNAL_TEST
  },
  {
    id: '1l',
    name: 'a log that outgrew its journal entry is reported as durable without an fsync',
    file: JOURNAL,
    edits: [['for (const log of large) log.syncFile()', 'for (const log of large) log.synced(null)']],
    test: JOURNAL_TEST
  },
  {
    id: '2',
    name: 'a sync under way is counted for later writes',
    file: FLUSHER,
    edits: [['Math.max(this.#durable, this.#target)', 'this.#source.logEndOffset()']],
    test: SYNCS
  },
  {
    id: '2b',
    name: 'a file is closed because a sync under way is counted for later writes',
    file: 'packages/storage-log/src/segment/segment-file.ts',
    edits: [['Math.max(this.#syncedWrites, covered)', 'this.#writes']],
    test: SYNCS
  },
  {
    id: '14',
    name: 'the clean marker is not deleted at the start',
    file: MARKER,
    edits: [['this.#disk.unlink(path)', '']],
    test: NAMES
  },
  {
    id: '14b',
    name: 'the clean marker comes back after a power cut',
    file: MARKER,
    edits: [['this.#disk.syncDirectory(this.#directory)', '']],
    test: NAMES
  },
  {
    id: '16',
    name: 'a replaced file is renamed without a sync of its directory',
    file: REPLACE_WHOLE,
    edits: [['disk.syncDirectory(parentOf(path))', '']],
    test: NAMES
  },
  {
    id: '16b',
    name: 'a replaced file is renamed before it is synced',
    file: REPLACE_WHOLE,
    edits: [['file.syncNow()', '']],
    test: NAMES
  },
  {
    id: '16c',
    name: 'the name of a new segment is not synced',
    file: 'packages/storage-log/src/segment/segment-lifecycle.ts',
    edits: [['context.disk.syncDirectory(context.directory)', '']],
    test: NAMES
  },
  {
    id: '24',
    name: 'a sync is tried again after an error',
    file: FLUSHER,
    edits: [['this.#onFatal(error)', 'this.#isStopped = false\n      this.request()']],
    test: SYNCS
  },
  {
    id: '24b',
    name: 'a failed sync at a roll is tried again',
    file: 'packages/storage-log/src/log-rolls.ts',
    edits: [['if (!isResourceExhausted(error)) return this.#options.onFatal(error)', '']],
    test: SYNCS
  },
  {
    id: '37',
    name: 'a roll does not sync the old segment',
    file: 'packages/storage-log/src/segment/pending-roll.ts',
    edits: [['if (!oldSegment.isSynced) yield fsyncOf(oldSegment)', '']],
    test: SYNCS
  },
  {
    id: '37b',
    name: 'records count as durable before the roll of their segment is',
    file: 'packages/storage-log/src/log-layout.ts',
    edits: [['this.pendingRolls[0]?.oldSegment ?? this.segments.active', 'this.segments.active']],
    test: ROLLS
  },
  {
    id: '37c',
    name: 'a process crash loses the records of a pending roll',
    file: 'packages/storage-log/src/recovery/recovery.ts',
    edits: [['pendingOffsets.length === 0', 'true']],
    test: ROLLS
  },
  {
    id: '37d',
    name: 'a pending segment is adopted after lost records',
    file: 'packages/storage-log/src/recovery/interrupted-rolls.ts',
    edits: [['oldSegment.endOffset !== baseOffset || oldSegment.sizeBytes === 0', 'false']],
    test: ROLLS
  },
  {
    id: '37e',
    name: 'a discarded pending segment returns after a second power loss',
    file: 'packages/storage-log/src/recovery/interrupted-rolls.ts',
    edits: [['disk.syncDirectory(directory)', '']],
    test: ROLLS
  },
  {
    id: '37f',
    name: 'the rename of a killed roll is not fsynced at startup',
    file: 'packages/storage-log/src/recovery/recovery.ts',
    edits: [['plan.segments.at(-1) ?? 0)', '0)']],
    test: ROLLS
  },
  {
    id: '37g',
    name: 'the log start passes a pending roll',
    file: 'packages/storage-log/src/log-retention.ts',
    edits: [['if (offset > this.#layout.pendingOffset) this.#tail.completeRolls()', '']],
    test: ROLLS
  },
  {
    id: '42',
    name: 'a short write on a full disk is not cut back',
    file: TAIL,
    edits: [['this.guarded(() => active.discardFailedWrite())', 'void active']],
    test: SYNCS
  },
  {
    id: '43',
    name: 'the recovery point is above the durable end',
    file: LOG,
    edits: [
      [
        'return Math.min(this.#flusher.durableEndOffset, this.#layout',
        'return Math.min(this.logEndOffset, this.#layout'
      ]
    ],
    test: SYNCS
  },
  {
    id: '43b',
    name: 'the recovery point is not lowered before records are cut',
    file: LAYOUT,
    edits: [['this.#options.lowerRecoveryPoint(endOffset)', '']],
    test: 'packages/storage-log/test/planted/truncation.test.ts'
  },
  {
    id: '43c',
    name: 'the copy of a moved log is not fsynced',
    file: 'packages/storage-log/src/log-copy.ts',
    edits: [['file.syncNow()', '{}']],
    test: 'packages/storage-log/test/log-copy.test.ts'
  }
]
