// The applications of one period of load: producers at the primary cluster, groups, and a reader of the mirror.
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import { IdempotentProducer, TransactionalProducer } from '../../../../faults/safety/producers.ts'
import { labelOf } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import { Tasks } from '../../safety/tasks.ts'
import type { ClientProcess, SimCluster } from '../../sim-cluster.ts'
import { readMirror } from './checks.ts'
import { Consumer } from './consumer.ts'
import type { GroupModel, Model, TopicModel } from './model.ts'

const PAUSE_MS_MAX = 700
const TRANSACTION_TIMEOUT_MS = 15_000

export class Clients {
  readonly #model: Model
  readonly #cluster: SimCluster
  readonly #topics: readonly TopicModel[]
  readonly #tasks = new Tasks()
  readonly #sessions: ClientProcess[] = []
  readonly #written = new Set<PartitionLedger>()
  readonly #stoppedGroups = new Set<GroupModel>()
  #isStopping = false

  constructor(model: Model) {
    this.#model = model
    this.#cluster = model.primary
    this.#topics = model.topics
    const reader = this.#track(model.secondary.session())
    const session = this.#track(model.primary.session())
    this.#repeat('the search for new partitions', async () => this.#startProducers(session))
    if (model.has('transactions')) for (const version of [1, 2] as const) this.#startTransactions(version)
    for (const group of model.groups) this.#startGroup(group)
    if (model.isMirroring) this.#repeat('the reader', () => readMirror(model, reader))
  }

  /** Lets each client finish its current operation. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#model.eventually('CLIENT_HANGS', () => this.#tasks.problem())
    this.kill()
  }

  /** Stops the groups that are in `cluster` or are moving there. */
  async stopGroups(cluster: SimCluster): Promise<void> {
    const groups = this.#model.groups.filter(({ home }) => home === cluster)
    for (const group of groups) this.#stoppedGroups.add(group)
    const otherTasks = new RegExp(`^(?!group (${groups.map(({ id }) => id).join('|')})$)`)
    await this.#model.eventually('CLIENT_HANGS', () => this.#tasks.problem(otherTasks))
  }

  kill(): void {
    this.#isStopping = true
    for (const session of this.#sessions) session.end('kill')
  }

  #track(session: ClientProcess): ClientProcess {
    this.#sessions.push(session)
    return session
  }

  #repeat(name: string, step: () => Promise<void>): void {
    this.#tasks.start(name, async () => {
      do {
        await step()
        await this.#model.pause(PAUSE_MS_MAX)
      } while (!this.#isStopping)
    })
  }

  #startProducers(session: ClientProcess): void {
    for (const ledger of this.#topics.flatMap(({ ledgers }) => ledgers).filter(each => !this.#written.has(each))) {
      this.#written.add(ledger)
      const onAcknowledged = (): void => {
        const state = this.#cluster.image.topicById(ledger.topic.id)?.mirror?.state ?? 'promoted'
        // A write that began before a demotion may finish after it.
        holds(
          ['promoted', 'demoted'].includes(state),
          'WRITABLE',
          () => `${labelOf(ledger)} is ${state} and accepts a write`
        )
      }
      const producer = new IdempotentProducer({ ...session, onAcknowledged }, ledger)
      this.#repeat(`the producer of ${labelOf(ledger)}`, () => producer.write(session.random.between(1, 4)))
    }
  }

  #startTransactions(version: 1 | 2): void {
    const producer = this.#transactionalProducer(`version-${version}`, version)
    this.#repeat(`a transaction of version ${version}`, () => this.#transact(producer))
  }

  #transactionalProducer(id: string, version: 1 | 2): TransactionalProducer {
    const session = { ...this.#track(this.#cluster.session()), transactionTimeoutMs: TRANSACTION_TIMEOUT_MS }
    return new TransactionalProducer(session, id, version)
  }

  async #transact(producer: TransactionalProducer, beforeEnd?: () => Promise<unknown>): Promise<void> {
    const { random } = this.#model
    const ledgers = this.#topics.flatMap(topic => (topic.kind === 'unstable' ? [] : topic.ledgers))
    for (let left = random.between(1, 3); left > 0; left--) {
      await producer.write(random.pick(ledgers), random.between(1, 3))
      await this.#model.pause(random.pick([5, 5, 500]))
    }
    await beforeEnd?.()
    await producer.end(random.pick(['commit', 'commit', 'commit', 'commit', 'abort', 'fence']))
  }

  /** When the group's home changes, a consumer starts there: often before this one has left, if it is a member. */
  #startGroup(group: GroupModel): void {
    const { id, home, commits } = group
    const input = this.#topics[0]?.ledgers[0] as PartitionLedger
    const consumer = new Consumer(home, group, input)
    this.#track(consumer.session)
    const producer = id === 'transactional' ? this.#transactionalProducer(id, 2) : null
    const step = async (): Promise<void> => {
      const offset = await consumer.poll()
      if (producer === null) await consumer.commit(offset)
      else {
        const index = commits.push({ offset, transaction: producer.transaction }) - 1
        await this.#transact(producer, () => producer.commitOffset({ groupId: id }, input, offset, String(index)))
      }
      await this.#model.pause(PAUSE_MS_MAX)
    }
    this.#tasks.start(`group ${id}`, async () => {
      do await step()
      while (!this.#isStopping && !this.#stoppedGroups.has(group) && group.home === home)
      const overlaps = group.home !== home && consumer.isMember && this.#model.random.chance(0.7)
      if (overlaps) {
        this.#startGroup(group)
        for (let left = 3; left > 0; left--) await step()
      }
      await consumer.leave()
      if (group.home !== home && !overlaps) this.#startGroup(group)
    })
  }
}
