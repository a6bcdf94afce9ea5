// Identifies the client whose fetches count for a group's partition, and since when they count.
import { CLIENT_ID_LENGTH_MAX } from '@streambus/diagnosis/lag'
import type { GroupDescription } from '../../coordinator/group/describe.ts'
import { type Committer, memberCommitter } from '../../coordinator/group/fates/committer.ts'
import type { PendingCommit } from '../../coordinator/group/fates/consumer-fates.ts'
import type { Ledger } from '../../coordinator/group/fates/ledger.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import type { GroupTimelines, TimelineEvent } from '../../coordinator/group/timeline.ts'
import type { EvidenceQuery } from '../../partition-access/backlog/evidence.ts'

/** A consumer's last fetch can arrive this long after it has left its group. */
const LAST_FETCH_MS = 1_000
/** A replica may receive a query this long after the consumer's age was computed. */
const QUERY_DELAY_MS = 500
/** A consumer with manual assignment counts as stopped if it has not fetched for this long. */
const STANDALONE_IDLE_MS = 60_000

export interface ConsumerSources {
  readonly describe: (groupId: string) => GroupDescription | null
  readonly timelines: Pick<GroupTimelines, 'eventsOf'>
}

export interface Consumer {
  readonly consumer: Committer | null
  readonly client: EvidenceQuery['consumer']
  readonly hasHadMembers: boolean
}

interface GroupState {
  readonly description: GroupDescription | null
  readonly events: readonly TimelineEvent[]
}

/** Reads each group once, so use it within one turn of the event loop. */
export class Consumers {
  readonly #sources: ConsumerSources
  readonly #nowMs: number
  readonly #groups = new Map<string, GroupState>()

  constructor(sources: ConsumerSources, nowMs: number) {
    this.#sources = sources
    this.#nowMs = nowMs
  }

  /** The commit's client, or the partition's current consumer if there is no commit. */
  of(shard: GroupShard, ledger: Ledger, commit: PendingCommit | null): Consumer {
    const { description, events } = this.#stateOf(ledger.id.groupId)
    const hasHadMembers = description !== null && (description.type !== 'classic' || description.protocolType !== '')
    const consumer = this.#consumerOf(shard, ledger, commit?.committer)
    if (consumer === null || consumer.kind === 'operator') return { consumer, client: null, hasHadMembers }
    let sinceMs = Number.NEGATIVE_INFINITY
    if (consumer.kind === 'member') sinceMs = memberSinceMs(events, consumer.memberId)
    else if (commit === null) sinceMs = this.#nowMs - STANDALONE_IDLE_MS
    else if (hasHadMembers && ledger.head.memberId !== '') {
      // An admin client may have the same default client id as the members that have left.
      const emptyMs = events.findLast(({ timeMs }) => timeMs <= commit.timeMs)?.timeMs ?? shard.loadedMs
      sinceMs = emptyMs + LAST_FETCH_MS
    }
    const clientId = consumer.clientId.slice(0, CLIENT_ID_LENGTH_MAX)
    return { consumer, client: { clientId, host: consumer.host, ageMs: this.#nowMs - sinceMs }, hasHadMembers }
  }

  #consumerOf(shard: GroupShard, ledger: Ledger, committer: Committer | undefined): Committer | null {
    if (committer !== undefined && committer.kind !== 'owner') return committer.kind === 'unknown' ? null : committer
    const { id, head } = ledger
    const members = this.#stateOf(id.groupId).description?.members ?? []
    const owner = members.find(({ owned }) => owned?.get(head.topic)?.includes(id.partition))
    if (owner !== undefined) return memberCommitter(owner)
    return members.length === 0 ? (shard.consumerFates.standalone.get(ledger) ?? null) : null
  }

  #stateOf(groupId: string): GroupState {
    const { describe, timelines } = this.#sources
    const state = this.#groups.get(groupId) ?? { description: describe(groupId), events: timelines.eventsOf(groupId) }
    this.#groups.set(groupId, state)
    return state
  }
}

/**
 * The time from which fetches count for a member. It is a little before its join, to allow for a delayed query, but at
 * most halfway back to the previous member's exit.
 */
function memberSinceMs(events: readonly TimelineEvent[], memberId: string): number {
  const index = events.findIndex(each => each.kind === 'joined' && memberId.startsWith(each.memberId))
  const joined = events[index]
  if (joined === undefined) return Number.NEGATIVE_INFINITY
  const left = events.slice(0, index).findLast(each => 'memberId' in each && each.kind !== 'joined')
  const halfwayMs = left === undefined ? Number.NEGATIVE_INFINITY : (left.timeMs + joined.timeMs) / 2
  return Math.max(joined.timeMs - QUERY_DELAY_MS, halfwayMs)
}
