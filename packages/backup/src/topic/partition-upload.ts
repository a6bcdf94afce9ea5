// Sends one saved log to the leader of a hidden partition. The leader's log end is the only record of the progress.
import { check } from '@streambus/client'
import { appendBatchesApi, Errors } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { CorruptBackupError } from '../errors.ts'
import type { OnBytes } from '../host.ts'
import { type Slice, slicesOf } from './append-slices.ts'
import type { SourceLog } from './source.ts'
import type { HiddenTopic, TargetCluster } from './target-cluster.ts'

const IN_FLIGHT_MAX = 4
const NO_BATCHES = Buffer.alloc(0)

export interface UploadOptions {
  readonly target: TargetCluster
  readonly topic: HiddenTopic
  readonly index: number
  readonly log: SourceLog
  /** The timestamp of the markers that end open transactions. */
  readonly cutMs: number
  readonly onBytes: OnBytes
}

export class PartitionUpload {
  readonly #options: UploadOptions
  #reportedBytes = 0
  #leaderEpoch = -1

  constructor(options: UploadOptions) {
    this.#options = options
  }

  /** The epoch of the leader that last confirmed that the log is complete. */
  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /** Appends what the leader lacks, ends the open transactions and sets the log start. Stops early once `isAborted`. */
  run(isAborted: () => boolean): Promise<void> {
    const { target, topic, index, log } = this.#options
    let previousEndOffset = 0
    return target.retry(async onProgress => {
      this.#report(0)
      if (isAborted()) return
      const leader = await target.leader(topic, index)
      const { endOffset } = await this.#append(leader, { expectedOffset: 0, batches: NO_BATCHES })
      // Under a low quota, requests time out although the leader appends them.
      if (endOffset > previousEndOffset) onProgress()
      previousEndOffset = endOffset
      // Estimate the bytes that an earlier run has sent.
      if (this.#reportedBytes === 0 && endOffset > log.startOffset)
        this.#report(
          Math.floor((log.bytes * (endOffset - log.startOffset)) / Math.max(log.endOffset - log.startOffset, 1))
        )
      const inFlight: Promise<number>[] = []
      const awaitResponses = async (remainingCount: number): Promise<void> => {
        while (inFlight.length > remainingCount) {
          this.#report((await inFlight.shift()) ?? 0)
          onProgress()
        }
      }
      for await (const slice of slicesOf(log, endOffset)) {
        if (isAborted()) return
        const response = this.#append(leader, slice).then(() => slice.batches.length)
        // Avoid an unhandled rejection if an earlier request fails too.
        response.catch(() => {})
        inFlight.push(response)
        await awaitResponses(IN_FLIGHT_MAX - 1)
      }
      await awaitResponses(0)
      const { leaderEpoch } = await this.#append(leader, { expectedOffset: log.endOffset, batches: NO_BATCHES }, true)
      this.#leaderEpoch = leaderEpoch
      this.#report(log.bytes)
    })
  }

  async #append(leader: Connection, slice: Slice, isLast = false): Promise<{ endOffset: number; leaderEpoch: number }> {
    const { topic, index, log, cutMs } = this.#options
    const response = await leader.send(appendBatchesApi, {
      topicId: topic.topicId,
      partitionIndex: index,
      ...slice,
      committedProducerIds: log.unmarkedProducerIds ?? [],
      ...(isLast && { endTransactions: true, markerTimestamp: cutMs, logStartOffset: log.startOffset })
    })
    const subject = `partition ${topic.name}-${index}`
    if (response.errorCode === Errors.CORRUPT_MESSAGE.code)
      throw new CorruptBackupError(`${subject}: ${response.errorMessage}`)
    check(subject, response)
    return response
  }

  /** Never reports more than the log's size, although a failover may repeat batches. */
  #report(bytes: number): void {
    const { log, onBytes } = this.#options
    const newBytes = Math.min(bytes, log.bytes - this.#reportedBytes)
    this.#reportedBytes += newBytes
    onBytes(newBytes)
  }
}
