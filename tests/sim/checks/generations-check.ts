// Checks in a simulation that a classic group's generations never go back or give a partition two owners.
import { heartbeatApi, type JoinGroupResponse, joinGroupApi, offsetCommitApi, syncGroupApi } from '@streambus/protocol'
import { type Arrival, type Check, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import { assignedPartitions } from '../members/assignment.ts'
import type { World } from './world.ts'

/** The member list sent to the group leader. It has no instance ids before version 5. */
type Members = JoinGroupResponse['members']

/** A generation according to the JoinGroup responses of one broker incarnation. */
interface JoinedGeneration {
  /** The leader's member list, or null if the leader has received no response. */
  listed: Members | null
  /** The instance ids or member ids that have received a response. */
  readonly joined: Set<string>
}

/** A generation in which a member has received its assignment, so it is in the log. */
interface StoredGeneration {
  readonly listed: Members | null
  readonly ownerOf: Map<number, string>
  readonly shareOf: Map<string, string>
}

interface GroupHistory {
  /** The generations sent in JoinGroup responses since the broker last started. */
  told: Map<number, JoinedGeneration>
  toldBoot: number
  toldMax: number
  /** The generations in the log, across broker restarts. */
  stored: Map<number, StoredGeneration>
  storedMax: number
  /** The group has been empty since the last assignment, so it may have been deleted. */
  mayBeGone: boolean
}

/**
 * Invariant R17: within a generation no partition has two owners, and every member that receives a generation belongs
 * to it. Generations never decrease, and heartbeats and commits of a past generation are rejected. As in Kafka, a
 * generation is written to the log only with the leader's assignment, before any SyncGroup response. After that its
 * number is never reused for other members, unless the group is deleted and restarts at 1. If the coordinator crashes
 * earlier, its successor may reuse the number, so only stored generations are compared across restarts. EpochsCheck and
 * HoldingsCheck cover groups with consumer-protocol members, which have their own epochs and receive their partitions
 * incrementally.
 */
export class GenerationsCheck implements Check {
  readonly #world: World
  /** The groups that only ever use the classic protocol. */
  readonly #classicIds: ReadonlySet<string>
  readonly #groups = new Map<string, GroupHistory>()
  /** Maps a member id to itself, or to a static member's instance id, which survives restarts. */
  readonly #identities = new Map<string, string>()
  /** The latest generation at the arrival of each heartbeat and commit. */
  readonly #newestAt = new Map<Arrival, number>()

  constructor(world: World, classicIds: ReadonlySet<string>) {
    this.#world = world
    this.#classicIds = classicIds
  }

  arrived(arrival: Arrival): void {
    const request = requestOf(arrival, heartbeatApi) ?? requestOf(arrival, offsetCommitApi)
    if (request === null || !this.#classicIds.has(request.groupId)) return
    const { toldMax, storedMax } = this.#historyOf(request.groupId, arrival.boot)
    this.#newestAt.set(arrival, Math.max(toldMax, storedMax))
  }

  answered(arrival: Arrival, response: unknown): void {
    if (!this.#classicIds.has((arrival.body as { groupId?: string }).groupId ?? '')) return
    const joined = responseOf(arrival, response, joinGroupApi)
    if (joined !== null && errorNameOf(joined.errorCode) === 'NONE') this.#checkJoin(arrival, joined)
    const synced = responseOf(arrival, response, syncGroupApi)
    if (synced !== null && errorNameOf(synced.errorCode) === 'NONE') this.#checkSync(arrival, synced.assignment)
    const beat = responseOf(arrival, response, heartbeatApi)
    if (beat !== null && errorNameOf(beat.errorCode) === 'NONE')
      this.#checkNotZombie(arrival, requestOf(arrival, heartbeatApi))
    const [committed] = responseOf(arrival, response, offsetCommitApi)?.topics[0]?.partitions ?? []
    if (committed !== undefined && errorNameOf(committed.errorCode) === 'NONE') {
      const request = requestOf(arrival, offsetCommitApi)
      const generationId = request?.generationIdOrMemberEpoch ?? -1
      if (request !== null && generationId >= 0) this.#checkNotZombie(arrival, { ...request, generationId })
    }
    this.#newestAt.delete(arrival)
  }

  lost(arrival: Arrival): void {
    this.#newestAt.delete(arrival)
  }

  /** A deleted group restarts its generations. A group must not disappear while its members are in the log. */
  look(): void {
    for (const [groupId, history] of this.#groups) {
      const shard = this.#world.broker.shardOf(groupId)
      if (shard === null) continue
      const group = this.#world.group(groupId)
      if (group?.type === 'classic' && !group.isEmpty) {
        const what = (): string => `${groupId} is at generation ${group.generation} after ${history.storedMax}`
        holds(group.generation >= history.storedMax || history.mayBeGone, 'R17 generation', what)
        continue
      }
      if (group === null && Math.max(history.storedMax, history.toldMax) > 0) {
        const isRight = history.mayBeGone || history.storedMax === 0
        holds(isRight, 'R17 generation', () => `${groupId} has vanished with generation ${history.storedMax}`)
        this.#groups.set(groupId, newHistory(this.#world.broker.boot))
      }
      history.mayBeGone = true
    }
  }

  #checkJoin(arrival: Arrival, { generationId, memberId, members, leader, skipAssignment }: JoinGroupResponse): void {
    const request = requestOf(arrival, joinGroupApi)
    const groupId = request?.groupId ?? ''
    const history = this.#historyOf(groupId, arrival.boot)
    const identity = request?.groupInstanceId ?? memberId
    this.#identities.set(memberId, identity)
    const name = `#${arrival.number} (${identity}), generation ${generationId} of ${groupId},`
    const newest = Math.max(history.toldMax, history.storedMax)
    holds(generationId >= newest, 'R17 generation', () => `${name} came after ${newest}`)
    history.toldMax = generationId
    const generation = history.told.get(generationId) ?? { listed: null, joined: new Set<string>() }
    history.told.set(generationId, generation)
    generation.joined.add(identity)
    if (leader === memberId && (members.length > 0 || skipAssignment)) {
      const before = generation.listed ?? history.stored.get(generationId)?.listed ?? null
      const isUnchanged = before === null || isSame(this.#identitiesOf(before), this.#identitiesOf(members))
      holds(isUnchanged, 'R17 members', () => `${name} has other members than before`)
      generation.listed = members
    }
    const listed = generation.listed ?? history.stored.get(generationId)?.listed ?? null
    if (listed === null) return
    const all = this.#identitiesOf(listed)
    for (const each of generation.joined)
      holds(all.has(each), 'R17 members', () => `${name} was not listed for ${each}`)
  }

  #checkSync(arrival: Arrival, assignment: Buffer): void {
    const request = requestOf(arrival, syncGroupApi)
    if (request === null) return
    const { groupId, generationId, memberId } = request
    const history = this.#historyOf(groupId, arrival.boot)
    const identity = this.#identities.get(memberId) ?? memberId
    const name = `#${arrival.number} (${identity}), generation ${generationId} of ${groupId},`
    holds(generationId >= history.storedMax, 'R17 generation', () => `${name} came after ${history.storedMax}`)
    const listed = history.told.get(generationId)?.listed ?? history.stored.get(generationId)?.listed ?? null
    holds(
      listed === null || this.#identitiesOf(listed).has(identity),
      'R17 members',
      () => `${name} was assigned to and is not in it`
    )
    const stored = history.stored.get(generationId) ?? { listed, ownerOf: new Map(), shareOf: new Map() }
    history.stored.set(generationId, stored)
    history.storedMax = generationId
    history.mayBeGone = false
    const partitions = assignedPartitions(assignment)
    const share = partitions.join()
    const before = stored.shareOf.get(identity) ?? share
    holds(share === before, 'R17 owner', () => `${name} has [${share}] and had [${before}]`)
    stored.shareOf.set(identity, share)
    for (const partition of partitions) {
      const owner = stored.ownerOf.get(partition) ?? identity
      holds(owner === identity, 'R17 owner', () => `${name} got partition ${partition}, which ${owner} has`)
      stored.ownerOf.set(partition, identity)
    }
  }

  #checkNotZombie(
    arrival: Arrival,
    request: { readonly groupId: string; readonly generationId: number; readonly memberId: string } | null
  ): void {
    if (request === null) return
    const { groupId, generationId } = request
    const newest = this.#newestAt.get(arrival) ?? 0
    const what = (): string =>
      `#${arrival.number} ${arrival.api.name} counted in generation ${generationId} of ${groupId}, which has ${newest}`
    holds(generationId >= newest, 'R17 zombie', what)
  }

  #identitiesOf(members: Members): ReadonlySet<string> {
    return new Set(members.map(each => this.#identities.get(each.memberId) ?? each.groupInstanceId ?? each.memberId))
  }

  #historyOf(groupId: string, boot: number): GroupHistory {
    let history = this.#groups.get(groupId)
    if (history === undefined) this.#groups.set(groupId, (history = newHistory(boot)))
    if (history.toldBoot !== boot) {
      history.told = new Map()
      history.toldMax = 0
      history.toldBoot = boot
    }
    return history
  }
}

function newHistory(boot: number): GroupHistory {
  return { told: new Map(), toldBoot: boot, toldMax: 0, stored: new Map(), storedMax: 0, mayBeGone: true }
}

function isSame(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size === b.size && [...a].every(each => b.has(each))
}
