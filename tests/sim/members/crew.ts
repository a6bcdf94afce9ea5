// Starts, crashes, pauses and restarts the members of all simulated groups.
import { REBALANCE_MS_MAX, SESSION_MS_MAX, type Swarm } from '../swarm.ts'
import type { Topics } from '../topics.ts'
import type { BehaviorChances, MemberActor, MemberEnvironment, MemberOptions } from './actor.ts'
import { Migration, type Protocol } from './migration.ts'

export type MemberFactory = (options: MemberOptions, surroundings: MemberEnvironment, protocol: Protocol) => MemberActor

interface Instance {
  readonly groupId: string
  readonly instanceId: string | null
  readonly label: string
  readonly migration: Migration
  actor: MemberActor | null
  protocol: Protocol
  starts: number
  /** No process is started for this instance before this time. */
  idleUntilMs: number
}

export interface MemberSupervisorOptions {
  readonly surroundings: MemberEnvironment
  readonly swarm: Swarm
  readonly groupIds: readonly string[]
  readonly topics: Topics
  readonly topic: string
  readonly retentionMs: number
  readonly make: MemberFactory
}

/** How long after the fault phase a revocation may still begin to hang. Short enough to restart the member in time. */
const HANGING_MS = 2_000

export class MemberSupervisor {
  readonly #options: MemberSupervisorOptions
  readonly #instances: Instance[] = []
  /** All member processes that were ever started. */
  readonly actors: MemberActor[] = []
  isTroubled = true
  #healedMs = Number.MAX_SAFE_INTEGER

  constructor(options: MemberSupervisorOptions) {
    this.#options = options
    const { groupIds, swarm, surroundings } = options
    const random = surroundings.random.fork('places')
    for (const [number, groupId] of groupIds.entries()) {
      const kind = swarm.protocols[number] ?? 'classic'
      const migration = new Migration(kind, surroundings.random.fork(`migration of ${groupId}`), swarm)
      for (let i = 0; i < swarm.membersPerGroup; i++) {
        // Cooperative members are never static: a static member that restarts between the two rebalances does not
        // trigger the second, so its revoked partitions stay unassigned. Kafka's coordinator behaves the same way.
        const isStatic = random.chance(0.7 * swarm.rates.static) && !migration.isCooperative
        const label = `${groupId}-m${i}`
        const instanceId = isStatic ? `i${i}` : null
        const protocol = 'classic' as const
        const instance = { groupId, label, instanceId, migration, actor: null, protocol, starts: 0, idleUntilMs: 0 }
        this.#instances.push(instance)
      }
    }
  }

  begin(): void {
    const { timeline, random } = this.#options.surroundings
    for (const instance of this.#instances) {
      const own = random.fork(instance.label)
      const turn = (): void => {
        if (!this.isTroubled) return
        this.#injectFault(instance, own)
        timeline.after(own.between(500, 4_000), turn)
      }
      timeline.after(own.between(0, 3_000), turn)
      if (instance.migration.kind !== 'classic')
        this.#beginMigrating(instance, random.fork(`migrating ${instance.label}`))
    }
    if (random.fork('idle').chance(this.#options.swarm.rates['idle-group'])) {
      timeline.after(random.fork('idle at').between(5_000, 20_000), () => this.#idleOneGroup())
    }
  }

  /** Ends the fault phase: kills duplicate processes and those that `isMisled` selects, and runs one per instance. */
  heal(isMisled: (actor: MemberActor) => boolean): void {
    this.isTroubled = false
    this.#healedMs = this.#options.surroundings.timeline.nowMs
    for (const instance of this.#instances) {
      const { actor, instanceId } = instance
      if (actor?.isAlive === true && isMisled(actor)) actor.crash()
      for (const other of this.actors) {
        if (other !== actor && other.instanceId !== null && other.instanceId === instanceId) {
          if (other.groupId === instance.groupId && other.isAlive) other.crash()
        }
      }
      if (actor?.isAlive !== true) this.#start(instance)
    }
  }

  /** Restarts members that have exited, such as those fenced by a request that outlasted the fault phase. */
  revive(): void {
    for (const instance of this.#instances) if (instance.actor?.isAlive !== true) this.#start(instance)
  }

  /** Schedules slow polls and subscription changes of KIP-848 members, and restarts with the other protocol. */
  #beginMigrating(instance: Instance, random: MemberEnvironment['random']): void {
    const { timeline } = this.#options.surroundings
    const { rates } = this.#options.swarm
    const turn = (): void => {
      if (!this.isTroubled) return
      const isSlowPoll = random.chance(0.08 * rates['slow-poll'])
      const isNewTopics = random.chance(0.1 * rates.resubscribe)
      const isRestart = random.chance(0.4)
      const pollMs = random.between(1_000, 15_000)
      const { actor, migration, protocol } = instance
      if (actor?.isAlive === true) {
        if (isRestart && protocol !== migration.at(timeline.nowMs)) actor.leave()
        else if (isSlowPoll) actor.pausePolling?.(pollMs)
        else if (isNewTopics) actor.resubscribe?.()
      }
      timeline.after(random.between(500, 4_000), turn)
    }
    timeline.after(random.between(500, 4_000), turn)
  }

  #injectFault(instance: Instance, random: MemberEnvironment['random']): void {
    const { rates } = this.#options.swarm
    const { nowMs } = this.#options.surroundings.timeline
    const { actor } = instance
    // Always draws every random number, so that disabling one fault does not change the others.
    const isCrash = random.chance(0.06 * rates['member-crash'])
    const isLeave = random.chance(0.06 * rates['member-leave'])
    const isStall = random.chance(0.06 * rates['member-stall'])
    const isDouble = random.chance(0.3 * rates['double-instance'])
    const isStart = random.chance(0.5)
    const stallMs = random.between(500, 2 * SESSION_MS_MAX)
    if (nowMs < instance.idleUntilMs) {
      if (actor?.isAlive === true) actor.leave()
      return
    }
    if (actor?.isAlive !== true) {
      if (isStart) this.#start(instance)
    } else if (isCrash) actor.crash()
    else if (isLeave) actor.leave()
    else if (isStall) actor.stall(stallMs)
    else if (isDouble && instance.instanceId !== null) this.#start(instance)
  }

  #start(instance: Instance): void {
    const { surroundings, topics, topic, make } = this.#options
    const name = `${instance.label}.${++instance.starts}`
    const random = surroundings.random.fork(name)
    instance.protocol = instance.migration.start(surroundings.timeline.nowMs, random.fork('protocol'))
    const actor = make(
      {
        name,
        groupId: instance.groupId,
        instanceId: instance.instanceId,
        topics,
        topic,
        isCooperative: instance.migration.isCooperative,
        sessionTimeoutMs: random.between(6_000, SESSION_MS_MAX),
        rebalanceTimeoutMs: random.between(6_000, REBALANCE_MS_MAX),
        habits: () => this.#habits()
      },
      { ...surroundings, random },
      instance.protocol
    )
    instance.actor = actor
    this.actors.push(actor)
    actor.start()
  }

  #habits(): BehaviorChances {
    const { rates } = this.#options.swarm
    const { nowMs } = this.#options.surroundings.timeline
    return {
      oldVersion: 0.5 * rates['old-version'],
      regex: 0.5 * rates.regex,
      slowRevoke: this.isTroubled ? 0.2 * rates['slow-revoke'] : 0,
      // Stays enabled shortly after the fault phase, when many partitions are revoked.
      hungRevoke: nowMs < this.#healedMs + HANGING_MS ? 0.6 * rates['hung-revoke'] : 0
    }
  }

  /** Keeps one group empty for so long that its offsets expire. */
  #idleOneGroup(): void {
    const { surroundings, groupIds, retentionMs } = this.#options
    const groupId = surroundings.random.fork('idle group').pick(groupIds)
    const untilMs = surroundings.timeline.nowMs + retentionMs + 30_000
    surroundings.trace.add(`${groupId} rests until ${untilMs}`)
    for (const instance of this.#instances) if (instance.groupId === groupId) instance.idleUntilMs = untilMs
  }
}
