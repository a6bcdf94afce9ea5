// The partition leader's side of adding occurrences: appends those that its log does not have yet.
import { timeSlicer } from '@streambus/base/scheduling'
import { JOB_ID_HEADER, occurrenceId, SCHEDULE_GROUP_HEADER } from '@streambus/protocol'
import {
  forEachRecord,
  RecordBatchBuilder,
  type RecordHeader,
  type RecordInput,
  readProducerId,
  walkBatches
} from '@streambus/protocol/records'
import type { MetadataImage } from '../../../metadata/image.ts'
import { leaderError } from '../../../partition-access/local-access.ts'
import {
  DataAccessError,
  type PartitionReader,
  type PartitionWriter
} from '../../../partition-access/partition-access.ts'
import { type Leadership, untilAllCommitted } from '../../../replica/leadership.ts'
import type { ReplicaManager } from '../../../replica/replica-manager.ts'
import type { RpcRequest, RpcResponse } from '../../../rpc/table.ts'

const COMMIT_WAIT_MS = 2_000
/** A longer search continues in the next request, so that it cannot exceed the RPC timeout every time. */
const SEARCH_MS_MAX = 500
const SLICE_MS = 5

type Request = RpcRequest<'appendOccurrences'>[0]
/**
 * `addedMs` lists the occurrences that are committed, and `lastOffset` is the highest of their offsets. The log has
 * none of the others before `nextOffset`.
 */
type Response = RpcResponse<'appendOccurrences'>

export interface OccurrenceAppenderOptions {
  readonly image: Pick<MetadataImage, 'topicById'>
  readonly partitions: Pick<ReplicaManager, 'leader'>
  /** The reader and writer of the partitions that this broker leads. */
  readonly reader: Pick<PartitionReader, 'read'>
  readonly writer: Pick<PartitionWriter, 'append'>
}

export class OccurrenceAppender {
  readonly #options: OccurrenceAppenderOptions
  /** One request at a time for each schedule and partition makes the search and the append atomic. */
  readonly #locks = new Set<string>()

  constructor(options: OccurrenceAppenderOptions) {
    this.#options = options
  }

  /** Rejects with DataAccessError. Any broker may repeat the request at any time. */
  async append(request: Request): Promise<Response> {
    const { image, partitions } = this.#options
    const { groupId, topicId, name, partition } = request
    const leader = partitions.leader(image.topicById(topicId)?.name ?? '', partition)
    if (typeof leader === 'string') throw leaderError(leader)
    if (leader.replica.topicId !== topicId) throw leaderError('NOT_LEADER_OR_FOLLOWER')
    const lock = JSON.stringify([groupId, topicId, name, partition])
    if (this.#locks.has(lock)) throw new DataAccessError('REQUEST_TIMED_OUT', 'an earlier append has not finished')
    this.#locks.add(lock)
    try {
      return await this.#appendMissing(leader, request)
    } finally {
      this.#locks.delete(lock)
    }
  }

  async #appendMissing(leader: Leadership, request: Request): Promise<Response> {
    const { topic, index: partition, log, clock, settings } = leader.replica
    const endOffset = log.logEndOffset
    // The search reads only committed records, and an earlier attempt may have left uncommitted ones.
    if ((await untilAllCommitted([leader], COMMIT_WAIT_MS))?.has(leader))
      throw new DataAccessError('REQUEST_TIMED_OUT', `partition ${partition} does not commit its records`)
    // After an unclean election, the coordinator must first store an offset from which a retry finds this append.
    if (request.fromOffset > endOffset) return { addedMs: [], nextOffset: endOffset }
    const { added, ...found } = await this.#search(leader, request, endOffset)
    if (leader.endedBy !== null) throw leaderError(leader.endedBy)
    const missingMs = request.dueMs.filter(ms => !added.has(ms))
    if (found.nextOffset < endOffset || missingMs.length === 0) return { addedMs: [...added], ...found }
    const foundCount = added.size
    const bytesMax = Math.min(settings.maxMessageBytes, settings.log.segmentBytes)
    const builder = new RecordBatchBuilder()
    for (const [index, ms] of missingMs.entries()) {
      const record = occurrenceRecord(request, ms, clock.wallMs())
      if (index > 0 && builder.sizeInBytes + builder.sizeOf(record) > bytesMax) break
      builder.append(record)
      added.add(ms)
    }
    const baseOffset = await this.#options.writer.append({ topic, partition, batch: builder.build() })
    return { addedMs: [...added], nextOffset: found.nextOffset, lastOffset: baseOffset + added.size - foundCount - 1 }
  }

  async #search(
    { replica: { topic, clock } }: Leadership,
    { groupId, name, partition, dueMs, fromOffset }: Request,
    endOffset: number
  ): Promise<{ added: Set<number>; nextOffset: number; lastOffset?: number }> {
    const timesById = new Map(dueMs.map(ms => [occurrenceId(name, ms), ms]))
    const added = new Set<number>()
    const pause = timeSlicer(clock, SLICE_MS)
    const deadlineMs = clock.monotonicMs() + SEARCH_MS_MAX
    let nextOffset = fromOffset
    let last = {}
    while (nextOffset < endOffset && added.size < timesById.size && clock.monotonicMs() < deadlineMs) {
      const read = await this.#options.reader.read({ topic, partition, fromOffset: nextOffset, isReadCommitted: false })
      if (read.nextOffset <= nextOffset)
        throw new DataAccessError('OFFSET_NOT_AVAILABLE', `partition ${partition} cannot be read at ${nextOffset}`)
      const batches = asBuffer(read.batches)
      walkBatches(batches, (position, sizeBytes) => {
        // Occurrences have no producer id, so the batches of most clients need no decoding.
        if (readProducerId(batches, position) >= 0) return
        forEachRecord(batches.subarray(position, position + sizeBytes), {}, ({ headers, offset }) => {
          const ms = timesById.get(textOf(headers, JOB_ID_HEADER) ?? '')
          if (ms === undefined || textOf(headers, SCHEDULE_GROUP_HEADER) !== groupId) return
          added.add(ms)
          last = { lastOffset: offset }
        })
      })
      nextOffset = read.nextOffset
      await pause()
    }
    return { added, nextOffset, ...last }
  }
}

/** Whether the record is a job of the schedule with this name. */
export function isOccurrenceOf(name: string, { headers }: { readonly headers: readonly RecordHeader[] }): boolean {
  return textOf(headers, JOB_ID_HEADER)?.startsWith(`${name}@`) === true
}

/** The job for the occurrence at `occurrenceMs`. */
export function occurrenceRecord(
  schedule: Pick<Request, 'groupId' | 'name' | 'key' | 'value' | 'headers'>,
  occurrenceMs: number,
  timestamp: number
): RecordInput {
  const { groupId, name, key, value } = schedule
  const headers = schedule.headers.map(header => ({ key: header.key, value: asBuffer(header.value) }))
  headers.push({ key: JOB_ID_HEADER, value: Buffer.from(occurrenceId(name, occurrenceMs)) })
  headers.push({ key: SCHEDULE_GROUP_HEADER, value: Buffer.from(groupId) })
  return { key: key && asBuffer(key), value: asBuffer(value), headers, timestamp }
}

function textOf(headers: readonly RecordHeader[], name: string): string | undefined {
  return headers.findLast(({ key }) => key === name)?.value?.toString()
}

function asBuffer({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length)
}
