// Checks in a simulation that deleting a topic also deletes the offsets committed for it.
import { offsetCommitApi } from '@streambus/protocol'
import { type Arrival, type Check, requestOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import { TRANSIENT_TOPIC_GROUPS } from '../passing-topic.ts'
import { TRANSIENT_TOPIC } from '../topics.ts'
import type { World } from './world.ts'

/**
 * Invariant 'R16 orphan': after deleting a topic, the broker has no earlier offset for it, even if the coordinator was
 * loading at the time. If disk faults can fail the tombstones, this holds once the faults end. After a restart, such
 * offsets may return; as in Kafka, they expire with their group.
 */
export class OrphansCheck implements Check {
  readonly #world: World
  /** True if tombstone writes cannot fail, so that the check runs after every event. */
  readonly #isStrict: boolean
  /** The position of each commit's latest arrival, by its metadata text. */
  readonly #arrivals = new Map<string, number>()
  #position = 0
  #hadTopic = false
  #boot = 0
  /** The position of the topic's last deletion since the broker started, or 0. Earlier commits must be gone. */
  #deletedAt = 0

  constructor(world: World, isStrict: boolean) {
    this.#world = world
    this.#isStrict = isStrict
  }

  arrived(arrival: Arrival): void {
    for (const { name, partitions } of requestOf(arrival, offsetCommitApi)?.topics ?? []) {
      if (name !== TRANSIENT_TOPIC) continue
      for (const { committedMetadata } of partitions) this.#arrivals.set(committedMetadata ?? '', ++this.#position)
    }
  }

  answered(): void {}

  look(): void {
    const { broker } = this.#world
    if (!broker.isUp) return
    const hasTopic = broker.hasTopic(TRANSIENT_TOPIC)
    if (broker.boot !== this.#boot) this.#deletedAt = 0
    else if (this.#hadTopic && !hasTopic) this.#deletedAt = ++this.#position
    this.#boot = broker.boot
    this.#hadTopic = hasTopic
    if (this.#isStrict) this.compare()
  }

  /** Throws Violation if an offset has outlived its topic. */
  compare(): void {
    for (const groupId of TRANSIENT_TOPIC_GROUPS) {
      const offsets = this.#world.broker.shardOf(groupId)?.store.of(groupId).get(TRANSIENT_TOPIC)
      for (const [partition, { metadata }] of offsets ?? []) {
        const what = (): string => `${groupId} has '${metadata}' for ${TRANSIENT_TOPIC}-${partition}, which was deleted`
        holds((this.#arrivals.get(metadata) ?? 0) >= this.#deletedAt, 'R16 orphan', what)
      }
    }
  }
}
