// Checks in a simulation that acknowledged offset commits are never lost or reverted.
import {
  deleteGroupsApi,
  type OffsetFetchResponse,
  offsetCommitApi,
  offsetDeleteApi,
  offsetFetchApi
} from '@streambus/protocol'
import { type Arrival, type Check, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import { partitionName, splitPartition, TRANSIENT_TOPIC } from '../topics.ts'
import type { World } from './world.ts'

/** A commit, identified by its metadata `text`, or a deletion (null). `at` is its position in arrival order. */
interface Write {
  readonly at: number
  readonly text: string | null
  readonly writtenMs: number
  state: 'open' | 'acked' | 'refused' | 'unknown'
}

interface OffsetHistory {
  readonly groupId: string
  readonly partition: string
  readonly writes: Write[]
  /** The position of the latest write that was acknowledged or fetched. No older write may be seen again. */
  floor: number
  /** Like `floor`, for the running broker's memory, which may hold uncommitted writes. */
  seenFloor: number
  seenBoot: number
  /** The offset in the broker's memory at the last check. */
  seen: unknown
}

interface FetchBounds {
  /** By partition: the floor and the last write when the request arrived. */
  readonly ranges: ReadonlyMap<string, { readonly from: number; readonly until: number }>
  readonly mustFail: boolean
}

/** A write may have succeeded despite these errors, because the coordinator only stopped waiting for it. */
const AMBIGUOUS_ERRORS = new Set(['COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'])

/**
 * Invariant R16: an acknowledged commit survives every fault and is never reverted. Until a restart, neither is an
 * unacknowledged one. OffsetFetch returns the last commit acknowledged before it arrived, or a newer one. It returns no
 * offset only after a deletion or a possible expiry, and fails while the coordinator is loading.
 */
export class OffsetsCheck implements Check {
  readonly #world: World
  readonly #keys = new Map<string, OffsetHistory>()
  readonly #writesOf = new Map<Arrival, Map<string, Write>>()
  readonly #fetches = new Map<Arrival, ReadonlyMap<string, FetchBounds>>()
  #position = 0

  constructor(world: World) {
    this.#world = world
  }

  arrived(arrival: Arrival): void {
    const commit = requestOf(arrival, offsetCommitApi)
    for (const { partition, committedMetadata } of namedPartitions(commit?.topics)) {
      this.#write(arrival, this.#key(commit?.groupId ?? '', partition), committedMetadata ?? '')
    }
    const deletion = requestOf(arrival, offsetDeleteApi)
    for (const { partition } of namedPartitions(deletion?.topics)) {
      this.#write(arrival, this.#key(deletion?.groupId ?? '', partition), null)
    }
    for (const groupId of requestOf(arrival, deleteGroupsApi)?.groupsNames ?? []) {
      for (const key of this.#keysOf(groupId)) this.#write(arrival, key, null)
    }
    const fetch = requestOf(arrival, offsetFetchApi)
    if (fetch === null) return
    const groups = arrival.version >= 8 ? (fetch.groups ?? []) : [{ groupId: fetch.groupId ?? '' }]
    this.#fetches.set(arrival, new Map(groups.map(({ groupId }) => [groupId, this.#fetchBounds(groupId)])))
  }

  answered(arrival: Arrival, response: unknown): void {
    const commit = responseOf(arrival, response, offsetCommitApi)
    for (const { partition, errorCode } of namedPartitions(commit?.topics))
      this.#settle(arrival, partition, errorNameOf(errorCode))
    const deletion = responseOf(arrival, response, offsetDeleteApi)
    for (const { partition, errorCode } of namedPartitions(deletion?.topics))
      this.#settle(arrival, partition, errorNameOf(errorCode))
    if (deletion !== null) this.#settleRest(arrival, errorNameOf(deletion.errorCode))
    const [deleted] = responseOf(arrival, response, deleteGroupsApi)?.results ?? []
    if (deleted !== undefined) this.#settleRest(arrival, errorNameOf(deleted.errorCode))
    const fetched = responseOf(arrival, response, offsetFetchApi)
    if (fetched !== null) this.#compare(arrival, fetched)
    this.#writesOf.delete(arrival)
  }

  lost(arrival: Arrival): void {
    for (const write of this.#writesOf.get(arrival)?.values() ?? []) write.state = 'unknown'
    this.#writesOf.delete(arrival)
    this.#fetches.delete(arrival)
  }

  /** Checks the offsets in the broker's memory, including uncommitted ones. */
  look(): void {
    const { broker } = this.#world
    for (const key of this.#keys.values()) {
      const shard = broker.shardOf(key.groupId)
      if (shard === null) continue
      const { topic, index } = splitPartition(key.partition)
      const offset = shard.store.get(key.groupId, topic, index)
      if (offset === key.seen && key.seenBoot === broker.boot && key.seenFloor >= key.floor) continue
      key.seen = offset
      if (key.seenBoot !== broker.boot) key.seenFloor = key.floor
      key.seenBoot = broker.boot
      const from = Math.max(key.floor, key.seenFloor)
      key.seenFloor = this.#positionOf(key, offset?.metadata ?? null, { from, until: this.#position }, 'holds')
    }
  }

  #fetchBounds(groupId: string): FetchBounds {
    const ranges = this.#keysOf(groupId).map(
      ({ partition, floor }) => [partition, { from: floor, until: this.#position }] as const
    )
    return { ranges: new Map(ranges), mustFail: !this.#world.broker.isLoaded(groupId) }
  }

  #compare(arrival: Arrival, response: OffsetFetchResponse): void {
    const { groupId: wanted = '' } = requestOf(arrival, offsetFetchApi) ?? {}
    const groups = arrival.version >= 8 ? response.groups : [{ ...response, groupId: wanted }]
    for (const { groupId, errorCode, topics } of groups) {
      const fetched = this.#fetches.get(arrival)?.get(groupId)
      if (fetched === undefined) continue
      const isFailed = errorNameOf(errorCode) !== 'NONE'
      const what = (): string => `#${arrival.number} got offsets of ${groupId} while they were being loaded`
      holds(isFailed || !fetched.mustFail, 'R16 load', what)
      if (isFailed) continue
      const shown = new Map(namedPartitions(topics).map(each => [each.partition, each]))
      for (const [partition, range] of fetched.ranges) {
        const key = this.#key(groupId, partition)
        const offset = shown.get(partition)
        // An omitted partition means "no offset" only if the request was for all partitions.
        if (offset === undefined && !requestsAllTopics(arrival, groupId)) continue
        const hasOffset = offset !== undefined && offset.committedOffset >= 0
        const position = this.#positionOf(key, hasOffset ? (offset.metadata ?? '') : null, range, 'shows')
        key.floor = Math.max(key.floor, position)
      }
    }
    this.#fetches.delete(arrival)
  }

  /** The position of the write that matches the observed `text`. Throws Violation if `range` has none. */
  #positionOf(key: OffsetHistory, text: string | null, range: { from: number; until: number }, verb: string): number {
    if (text === null && range.from === 0) return 0
    const isRight = (write: Write): boolean =>
      write.text === text && write.at >= range.from && write.at <= range.until && write.state !== 'refused'
    const write = key.writes.find(isRight)
    if (write !== undefined) return write.at
    const name = `partition ${key.partition} of ${key.groupId}`
    if (text === null && this.#world.mayHaveExpired(key, this.#lastMs(key, range.from))) {
      // The expiry's tombstone may still be lost, so the acknowledged offset may return.
      const { nowMs } = this.#world.timeline
      key.writes.push({ at: range.until, text: null, writtenMs: nowMs, state: 'unknown' })
      return key.floor
    }
    const floor = key.writes.find(({ at }) => at >= range.from && at <= range.until)
    const expected = `'${floor?.text ?? 'nothing'}' (${floor?.state}, number ${range.from}) or newer`
    return holds(
      false,
      'R16',
      () => `the broker ${verb} ${text ?? 'nothing'} for ${name}, expected ${expected}`
    ) as never
  }

  #lastMs({ writes }: OffsetHistory, from: number): number {
    return writes.find(({ at, text }) => at >= from && text !== null)?.writtenMs ?? 0
  }

  #write(arrival: Arrival, key: OffsetHistory, text: string | null): void {
    const write: Write = { at: ++this.#position, text, writtenMs: this.#world.timeline.nowMs, state: 'open' }
    key.writes.push(write)
    const writes = this.#writesOf.get(arrival) ?? new Map<string, Write>()
    this.#writesOf.set(arrival, writes.set(key.partition, write))
  }

  #settle(arrival: Arrival, partition: string, error: string): void {
    const write = this.#writesOf.get(arrival)?.get(partition)
    if (write === undefined || write.state !== 'open') return
    if (error !== 'NONE') {
      write.state = AMBIGUOUS_ERRORS.has(error) ? 'unknown' : 'refused'
      return
    }
    write.state = 'acked'
    const body = arrival.body as { groupId?: string; groupsNames?: string[] }
    const key = this.#key(body.groupId ?? body.groupsNames?.[0] ?? '', partition)
    key.floor = Math.max(key.floor, write.at)
  }

  #settleRest(arrival: Arrival, error: string): void {
    for (const partition of this.#writesOf.get(arrival)?.keys() ?? []) this.#settle(arrival, partition, error)
  }

  #keysOf(groupId: string): OffsetHistory[] {
    return [...this.#keys.values()].filter(key => key.groupId === groupId)
  }

  #key(groupId: string, partition: string): OffsetHistory {
    const name = `${groupId}/${partition}`
    let key = this.#keys.get(name)
    if (key === undefined) {
      key = { groupId, partition, writes: [], floor: 0, seenFloor: 0, seenBoot: 0, seen: undefined }
      this.#keys.set(name, key)
    }
    return key
  }
}

/** Flattens the partitions of a request or response. Skips PASSING_TOPIC, which OrphansCheck covers. */
function namedPartitions<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name?: string | undefined; readonly partitions: readonly P[] }[] | undefined
): (P & { readonly partition: string })[] {
  return (topics ?? []).flatMap(({ name = '', partitions }) => {
    if (name === TRANSIENT_TOPIC) return []
    return partitions.map(each => ({ ...each, partition: partitionName(name, each.partitionIndex) }))
  })
}

function requestsAllTopics(arrival: Arrival, groupId: string): boolean {
  const body = requestOf(arrival, offsetFetchApi)
  if (arrival.version < 8) return body?.topics === null
  return body?.groups?.find(group => group.groupId === groupId)?.topics === null
}
