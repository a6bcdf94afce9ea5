// Reads the records of the partitions that have a replica here, and writes to those led here, for the web console.
import { type Clock, DiskError } from '@streambus/base'
import type { LogSource, NewRecord, PartitionLog } from '@streambus/console'
import { BatchRefused, RecordBatchBuilder } from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import type { Commands } from '../controller/controller.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import type { ReplicaReader } from '../partition/follower-reader.ts'
import type { Leadership } from '../partition/leadership.ts'
import type { PartitionSet } from '../partition/partition-set.ts'

/** As a producer of today writes. */
const PRODUCE_VERSION = 11
const COMMIT_MS = 30_000

export interface ConsoleLogsOptions {
  readonly clock: Clock
  /** Null while the broker starts or stops. */
  readonly running: () => { readonly controller: Commands; readonly partitions: PartitionSet } | null
}

export class ConsoleLogs implements LogSource {
  readonly #options: ConsoleLogsOptions

  constructor(options: ConsoleLogsOptions) {
    this.#options = options
  }

  partitionCount(topic: string): number | null {
    return this.#options.running()?.controller.image.topicByName(topic)?.partitions.length ?? null
  }

  partition(topic: string, index: number): PartitionLog | string {
    const leader = this.#leader(topic, index)
    if (typeof leader !== 'string') return logOf(leader)
    const copy = this.#options.running()?.partitions.copy(topic, index)
    return copy === undefined || typeof copy === 'string' ? leader : logOf(copy)
  }

  async append(topic: string, index: number, record: NewRecord): Promise<number> {
    if (INTERNAL_TOPICS.has(topic)) throw new Error('Only the broker writes to this topic.')
    const leader = this.#leader(topic, index)
    if (typeof leader === 'string') throw new Error(leader)
    const { refusal } = leader.replica.directory
    if (refusal !== null) throw new Error(refusal)
    const batch = new RecordBatchBuilder().append({ ...record, timestamp: this.#options.clock.wallMs() }).build()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    try {
      const appended = leader.appendFromClient(batch, PRODUCE_VERSION)
      leader.whenCommitted(appended, COMMIT_MS, {
        committed: resolve,
        failed: error => reject(new Error(`It was not acknowledged in time (${error}), and may be there all the same.`))
      })
      await promise
      return appended.baseOffset
    } catch (error) {
      const isKnown = [BatchRefused, AppendRefused, DiskError].some(kind => error instanceof kind)
      throw isKnown ? new Error(`The broker refuses it: ${(error as Error).message}`) : error
    }
  }

  #leader(topic: string, index: number): Leadership | string {
    const running = this.#options.running()
    if (running === null) return 'The broker starts or stops: try again.'
    const leader = running.partitions.leader(topic, index)
    return typeof leader === 'string' ? `Partition ${index} cannot be used here (${leader}).` : leader
  }
}

function logOf(reader: ReplicaReader): PartitionLog {
  const { replica } = reader
  return {
    get startOffset() {
      return replica.log.logStartOffset
    },
    get endOffset() {
      return replica.highWatermark
    },
    get stableOffset() {
      return replica.lastStableOffset
    },
    uncommitted(fromOffset, untilOffset) {
      const { log } = replica
      const aborted = log
        .abortedTransactions(fromOffset, untilOffset)
        .map(({ producerId, firstOffset, lastOffset }) => {
          return { producerId, firstOffset, abortedAt: lastOffset }
        })
      const open = Array.from(log.openTransactions(), ({ producerId, txnFirstOffset: firstOffset }) => {
        return { producerId, firstOffset, abortedAt: null }
      })
      return [...aborted, ...open]
    },
    offsetAt: timeMs => replica.log.offsetForTimestamp(timeMs)?.offset ?? null,
    read: (fromOffset, bytesMax) => reader.read({ fromOffset, bytesMax, minOneBatch: true }, 'uncommitted')
  }
}
