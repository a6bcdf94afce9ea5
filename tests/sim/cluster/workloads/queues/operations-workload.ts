// The workload `queue-operations`: a queue goes through topic restores, undeletes and `apply --prune` during faults.
import { OFFSETS_TOPIC } from '@streambus/protocol'
import type { Random } from '../../../kit/random.ts'
import { QUEUE_STATE_VERSION } from '../../parts.ts'
import type { Context } from '../../safety/context.ts'
import { Tasks } from '../../safety/tasks.ts'
import { createOwnTopic, type Workload } from '../workload.ts'
import { pruneGroups, restoreQueue, undeleteQueue } from './queue-operations.ts'
import { ResumedQueue } from './resumed-queue.ts'

const PREFIX = 'resumed-'

export class OperationsWorkload implements Workload {
  readonly #context: Context
  readonly #random: Random
  readonly #tasks = new Tasks()
  /** A delayed undelete could undo a second deletion of the same topic. */
  readonly #undeleted = new Set<string>()
  #queue: ResumedQueue | null = null
  #topicCount = 0
  #isCalm = false

  constructor(context: Context, random: Random) {
    this.#context = context
    this.#random = random
  }

  /** Includes the name of the next restore. */
  get topicNames(): string[] {
    const queue = this.#queue
    return queue === null ? [] : [OFFSETS_TOPIC, queue.topic, `${PREFIX}${this.#topicCount}`, `dlq.${PREFIX}1`]
  }

  async start(): Promise<void> {
    const { cluster } = this.#context
    if (cluster.image.protocolVersion < QUEUE_STATE_VERSION) return
    this.#isCalm = false
    if (this.#topicCount === 0) {
      const name = `${PREFIX}${++this.#topicCount}`
      const [numPartitions, configs] = [this.#random.between(1, 3), { 'remote.storage.enable': 'false' }]
      await createOwnTopic({ ...this.#context, has: () => false }, this.#random, { name, numPartitions, configs })
      this.#queue = new ResumedQueue(cluster, name, this.#random)
    }
    const queue = this.#queue
    await queue?.run({ jobs: 12, ms: 300 })
    if (queue !== null) this.#tasks.start('an operation on a queue', () => this.#play(queue))
  }

  async disturb(): Promise<void> {}

  calm(): void {
    this.#isCalm = true
  }

  async finish(): Promise<void> {
    await this.#context.cluster.until(() => this.#tasks.problem(), 120_000)
    await this.#queue?.drain()
  }

  async #play(queue: ResumedQueue): Promise<void> {
    const [{ count }, random] = [this.#context, this.#random]
    const isCalm = (): boolean => this.#isCalm
    while (!this.#isCalm) {
      const operation = random.pick(['restore', 'restore', 'undelete', 'undelete', 'apply'] as const)
      if (operation === 'apply') await pruneGroups(queue, isCalm).then(() => count('queue operations (apply)'))
      else if (operation === 'restore' || this.#undeleted.has(queue.topic)) {
        if (await restoreQueue(queue, `${PREFIX}${++this.#topicCount}`, isCalm)) count('queue operations (restore)')
      } else {
        this.#undeleted.add(queue.topic)
        const isRestarted = random.chance(0.5)
        if (!(await undeleteQueue(queue, isRestarted))) return void (this.#queue = null)
        count(`queue operations (undelete${isRestarted ? ' --replace' : ''})`)
      }
      await queue.run({ jobs: random.between(0, 12), ms: random.between(100, 2_000) })
    }
  }
}
