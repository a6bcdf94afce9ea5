// Finds the handovers (changes of a live leader) in a command's records, and has their leaders prepare them.
import { type Clock, mark } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import type { MetadataImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { HandoverRequest, PlannedHandover } from '../rpc/handover-shapes.ts'
import type { MetadataStore } from './quorum/metadata-store.ts'

/** How long one command waits for successors to catch up. A controlled shutdown must have time to commit after it. */
const CATCH_UP_MS_MAX = 2_000
/** The additional time for a leader's response to arrive. */
const RESPONSE_MS_MAX = 200

export interface HandoverOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>
  /** Sends the request to a leader. Also resolves if that broker is unreachable, or does not know the request. */
  readonly prepare: (leaderId: number, request: HandoverRequest) => Promise<void>
}

/** The handovers of one command, which may be decided several times. */
export class CommandHandovers {
  readonly #store: MetadataStore
  readonly #options: HandoverOptions
  readonly #preparedKeys = new Set<string>()
  #deadlineMs: number | null = null

  constructor(store: MetadataStore, options: HandoverOptions) {
    this.#store = store
    this.#options = options
  }

  /** Prepares the new handovers in `records`, with one request per leader. Null if they may be committed now. */
  prepare(records: readonly MetadataRecord[]): Promise<unknown> | null {
    const { clock, prepare } = this.#options
    const { image, knownIndex: metadataIndex } = this.#store
    const unprepared = handoversIn(image, records).filter(({ handover }) => !this.#preparedKeys.has(keyOf(handover)))
    if (unprepared.length === 0) return null
    const nowMs = clock.monotonicMs()
    this.#deadlineMs ??= nowMs + CATCH_UP_MS_MAX
    const timeoutMs = this.#deadlineMs - nowMs
    if (timeoutMs <= 0) return null
    mark('a command waits for a handover')
    for (const { handover } of unprepared) this.#preparedKeys.add(keyOf(handover))
    const requests = [...Map.groupBy(unprepared, ({ leaderId }) => leaderId)].map(([leaderId, led]) =>
      prepare(leaderId, { metadataIndex, timeoutMs, partitions: led.map(({ handover }) => handover) })
    )
    return waitAtMost(clock, timeoutMs + RESPONSE_MS_MAX, Promise.all(requests))
  }
}

function handoversIn(
  image: MetadataImage,
  records: readonly MetadataRecord[]
): { readonly leaderId: number; readonly handover: PlannedHandover }[] {
  // A command that fences a broker is a failover, which waits for nothing.
  if (records.some(record => record.type === 'broker-state' && record.isFenced)) return []
  const isUnfenced = (nodeId: number): boolean => image.brokers.get(nodeId)?.isFenced === false
  return records.flatMap(record => {
    if (record.type !== 'partition') return []
    const { topicId, index, leader: nextLeader, eligible = [] } = record
    const { leader: leaderId = -1, leaderEpoch = -1 } = image.topicById(topicId)?.partitions[index] ?? {}
    if (leaderId === nextLeader || !isUnfenced(leaderId)) return []
    const isCandidate = (id: number): boolean => id !== leaderId && isUnfenced(id) && !image.brokers.get(id)?.isStopping
    const successorIds = nextLeader >= 0 ? [nextLeader] : eligible.filter(isCandidate)
    return successorIds.length === 0 ? [] : [{ leaderId, handover: { topicId, index, leaderEpoch, successorIds } }]
  })
}

function keyOf({ topicId, index, leaderEpoch, successorIds }: PlannedHandover): string {
  return `${topicId}/${index}/${leaderEpoch}/${successorIds.join()}`
}
