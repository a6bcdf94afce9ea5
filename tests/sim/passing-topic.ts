// Creates and deletes a topic again and again in the simulation, and commits offsets for it.
import { offsetCommitApi } from '@streambus/protocol'
import type { MemberEnvironment } from './members/actor.ts'
import type { SimBroker } from './sim-broker.ts'
import type { Swarm } from './swarm.ts'
import { TRANSIENT_TOPIC } from './topics.ts'

export const TRANSIENT_TOPIC_GROUPS = ['o0', 'o1', 'o2'] as const
const PARTITIONS = 3
const TIMEOUT_MS = 5_000

export class TransientTopic {
  readonly #surroundings: MemberEnvironment
  readonly #broker: SimBroker
  readonly #rate: number
  #commitCount = 0
  isTroubled = true

  constructor(options: {
    readonly surroundings: MemberEnvironment
    readonly broker: SimBroker
    readonly swarm: Swarm
  }) {
    this.#surroundings = options.surroundings
    this.#broker = options.broker
    this.#rate = options.swarm.rates['passing-topic']
  }

  begin(): void {
    if (this.#rate === 0) return
    const { timeline } = this.#surroundings
    const random = this.#surroundings.random.fork('passing topic')
    const turn = (): void => {
      if (!this.isTroubled) return
      const [groupId, partition] = [random.pick(TRANSIENT_TOPIC_GROUPS), random.below(PARTITIONS)]
      // Prefers to delete the topic while the coordinator is loading its offsets, which would otherwise be rare.
      const isChange = random.chance(this.#broker.isLoaded(groupId) ? 0.3 * this.#rate : 0.9)
      const version = random.pick([5, 8, 9])
      if (!this.#broker.hasTopic(TRANSIENT_TOPIC)) this.#broker.grow(TRANSIENT_TOPIC, PARTITIONS)
      else if (isChange) this.#broker.drop(TRANSIENT_TOPIC)
      else this.#commit(groupId, partition, version)
      timeline.after(random.between(50, 1_500), turn)
    }
    timeline.after(1_500, turn)
  }

  #commit(groupId: string, partitionIndex: number, version: number): void {
    const committedMetadata = `passing/${++this.#commitCount}`
    const partitions = [{ partitionIndex, committedOffset: this.#commitCount, committedMetadata }]
    const topics = [{ name: TRANSIENT_TOPIC, partitions }]
    const body = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics }
    const request = { from: 'passing', api: offsetCommitApi, version, body, timeoutMs: TIMEOUT_MS, done: () => {} }
    this.#surroundings.network.send(request)
  }
}
