// Reads the backup's cuts (restore points) directly from a simulated store, and checks that their objects are intact.
import { crc32 } from 'node:zlib'
import { OFFSETS_TOPIC } from '@streambus/protocol'
import {
  isControl,
  isTransactional,
  readBaseOffset,
  readLastOffset,
  readProducerId,
  readRecords,
  walkBatches
} from '@streambus/protocol/records'
import {
  type Cut,
  type CutPartition,
  decodeCut,
  leasedCutKey,
  segmentKey,
  verifySegmentObject
} from '@streambus/tiered-storage'
import type { ReadRecord, ReplicaView } from '../../../faults/safety/read-replica.ts'
import { labelOf, type PartitionRef, type TopicRef } from '../../../faults/safety/session.ts'
import type { SimStore } from '../../kit/sim-store.ts'
import { holds } from '../../kit/violation.ts'
import { RecordCodec, RemoteTable, readSavedGroups, topicCatalog } from '../parts.ts'

/** Oldest first. */
export function storedCuts(store: SimStore, url: string): StoredCut[] {
  return store
    .keys(url, 'cuts/')
    .filter(key => leasedCutKey(key) === null)
    .map(key => new StoredCut(store, url, key))
}

/** Every method throws Violation if an object is missing or corrupt, or the cut breaks a rule of its format. */
export class StoredCut {
  readonly key: string
  readonly cut: Cut
  readonly remote = new RemoteTable()
  readonly #store: SimStore
  readonly #url: string

  constructor(store: SimStore, url: string, key: string) {
    this.#store = store
    this.#url = url
    this.key = key
    this.cut = decodeCut(this.#object(key))
    for (const record of new RecordCodec().decodeAll(this.cut.metadata))
      if (record.type === 'remote-log') this.remote.apply(record)
  }

  get partitions(): PartitionRef[] {
    return this.cut.topics.flatMap(({ name, topicId: id, partitions }) =>
      partitions.map((_, index) => ({ topic: { name, id }, index }))
    )
  }

  /** Undefined if the cut does not include the partition. */
  partition({ topic, index }: PartitionRef): CutPartition | undefined {
    return this.cut.topics.find(({ topicId }) => topicId === topic.id)?.partitions[index]
  }

  /** Reads all partitions. */
  verify(): void {
    for (const partition of this.partitions) this.read(partition)
  }

  /** What a read_committed consumer receives from both tiers after a restore. */
  read(ref: PartitionRef): ReplicaView {
    const { startOffset: localStart = 0, endOffset = 0 } = this.partition(ref) ?? {}
    const log = this.remote.logOf(ref.topic.id, ref.index)
    const startOffset = log !== undefined && log.segments.length > 0 ? log.startOffset : localStart
    const remote = this.#remoteBatches(ref)
    const remoteEnd = remote.length === 0 ? localStart : (log?.endOffset ?? 0)
    holds(remoteEnd === localStart, 'LOST', () => `${this.key}: the tiers of ${labelOf(ref)} do not meet`)
    const local = this.#localBatches(ref).filter(batch => readLastOffset(batch, 0) >= localStart)
    const records = committedIn([...remote, ...local], this.partition(ref)?.unmarkedProducerIds).filter(
      ({ offset }) => offset >= startOffset
    )
    return { records, startOffset, endOffset, problem: null }
  }

  values(ref: PartitionRef): (string | null)[] {
    return this.read(ref).records.map(({ value }) => value)
  }

  /** The offsets that a topic restore would give the group. */
  async groupOffsets(topic: TopicRef, groupId: string): Promise<number[]> {
    return (await this.savedOffsets(topic)).filter(each => each.groupId === groupId).map(({ offset }) => offset)
  }

  async savedOffsets({ id, name }: TopicRef) {
    const logs = this.partitions
      .filter(({ topic }) => topic.name === OFFSETS_TOPIC)
      .map(ref => {
        const batches = this.#localBatches(ref)
        async function* read(): AsyncGenerator<Buffer> {
          yield* batches
        }
        return { ...(this.partition(ref) as CutPartition), bytes: 0, read }
      })
    const { offsetOwners } = topicCatalog(this.cut.metadata)
    return (await readSavedGroups({ logsOf: async () => logs }, new Map([[id, name]]), offsetOwners)).offsets
  }

  #remoteBatches({ topic, index }: PartitionRef): Buffer[] {
    const partition = { topicId: topic.id, index }
    return (this.remote.logOf(topic.id, index)?.segments ?? []).flatMap(segment => {
      const bytes = this.#object(segmentKey(partition, segment), segment.origin)
      verifySegmentObject(bytes, partition, segment)
      return batchesIn(bytes.subarray(0, segment.sizeBytes)).filter(each => readBaseOffset(each, 0) < segment.endOffset)
    })
  }

  #localBatches(ref: PartitionRef): Buffer[] {
    const { extents = [], startOffset = 0, endOffset = 0 } = this.partition(ref) ?? {}
    const where = `${this.key}: ${labelOf(ref)}`
    const batches = extents.flatMap(({ key, position, length, crc }) => {
      const bytes = this.#object(key).subarray(position, position + length)
      holds(crc32(bytes) === crc, 'CORRUPT', () => `${where} has a corrupt extent in ${key}`)
      return batchesIn(bytes)
    })
    let nextOffset = -1
    for (const batch of batches) {
      holds(readBaseOffset(batch, 0) >= nextOffset, 'CORRUPT', () => `${where} has an overlap at ${nextOffset}`)
      nextOffset = readLastOffset(batch, 0) + 1
    }
    const reached = batches.length === 0 ? startOffset : nextOffset
    holds(reached === endOffset, 'LOST', () => `${where} ends at ${reached}, not at ${endOffset}`)
    return batches
  }

  #object(key: string, url = this.#url): Buffer {
    const bytes = this.#store.objects.get(`${url}/${key}`)
    holds(bytes !== undefined, 'LOST', () => `${this.key} needs ${key}, which ${url} does not have`)
    return bytes
  }
}

export function batchesIn(bytes: Buffer): Buffer[] {
  const batches: Buffer[] = []
  walkBatches(bytes, (at, sizeBytes) => void batches.push(bytes.subarray(at, at + sizeBytes)))
  return batches
}

export function committedIn(batches: readonly Buffer[], unmarkedProducerIds: readonly number[] = []): ReadRecord[] {
  const committed: ReadRecord[] = []
  const open = new Map<number, ReadRecord[]>()
  const textOf = (bytes: Buffer | null = null): string | null => bytes?.toString('latin1') ?? null
  for (const batch of batches) {
    const producerId = readProducerId(batch, 0)
    const records = readRecords(batch).map(({ offset, key, value, headers }) => {
      return { offset, key: textOf(key), value: textOf(value), id: textOf(headers[0]?.value) }
    })
    const earlier = open.get(producerId) ?? []
    if (isControl(batch, 0)) {
      // The key of a marker is a version and a type; type 1 is COMMIT.
      if (records[0]?.key?.charCodeAt(3) === 1) committed.push(...earlier)
      open.delete(producerId)
    } else if (isTransactional(batch, 0)) open.set(producerId, [...earlier, ...records])
    else committed.push(...records)
  }
  committed.push(...unmarkedProducerIds.flatMap(producerId => open.get(producerId) ?? []))
  return committed.sort((a, b) => a.offset - b.offset)
}
