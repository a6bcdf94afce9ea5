// Idempotent and transactional producers on topics with 1 to 5 replicas. Every replica is compared with the ledgers.
import { setTimeout as sleep } from 'node:timers/promises'
import { runningMs, until } from '../../../tools/wait.ts'
import { Admin, type NewTopic } from '../../faults/safety/admin.ts'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { IdempotentProducer, TransactionalProducer } from '../../faults/safety/producers.ts'
import type { Session } from '../../faults/safety/session.ts'
import { verifyReplica } from '../../faults/safety/verify-replica.ts'
import { holds } from '../../sim/kit/violation.ts'

export const WAIT_MS_MAX = 120_000
const PAUSE_MS_MAX = 1_000
const SPANNING_TIMEOUT_MS = 900_000

const TOPICS: readonly NewTopic[] = [
  { name: 'one', assignment: [[4]] },
  { name: 'two', assignment: [[2, 5]] },
  {
    name: 'three',
    assignment: [
      [1, 2, 3],
      [3, 4, 5]
    ]
  },
  { name: 'five', assignment: [[5, 1, 2, 3, 4]] },
  {
    name: 'keyed',
    assignment: [[4, 1, 2]],
    configs: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' }
  },
  { name: 'spanning', assignment: [[2, 3, 4]] }
]

export class RecordLoad {
  readonly #session: Session
  readonly #replicas = new Map<PartitionLedger, readonly number[]>()
  /** Each function writes one batch or transaction. Producers keep their ids and sequence numbers across releases. */
  readonly #writers: (() => Promise<void>)[] = []
  readonly #spanningTxns: readonly (readonly ['commit' | 'abort', TransactionalProducer])[]
  #pendingWriters = new Set<unknown>()
  #isWriting = false

  constructor(session: Session) {
    const patient = { ...session, transactionTimeoutMs: SPANNING_TIMEOUT_MS }
    this.#session = session
    this.#spanningTxns = (['commit', 'abort'] as const).map(end => [end, new TransactionalProducer(patient, end)])
  }

  get ledgers(): PartitionLedger[] {
    return [...this.#replicas.keys()]
  }

  ledgersOf(name: string): PartitionLedger[] {
    return this.ledgers.filter(({ topic }) => topic.name === name)
  }

  async create(): Promise<void> {
    const session = this.#session
    const { random } = session
    for (const { name, assignment, configs } of TOPICS) {
      const topic = await new Admin(session).createTopic({
        name,
        assignment,
        configs: { ...configs, 'segment.bytes': '8192' }
      })
      for (const [index, ids] of assignment.entries())
        this.#replicas.set(new PartitionLedger({ topic, index }, name === 'keyed'), ids)
    }
    const ledgers = this.ledgers.filter(({ topic }) => topic.name !== 'spanning')
    for (const ledger of ledgers) {
      const producer = new IdempotentProducer(session, ledger)
      this.#writers.push(() => producer.write(random.between(1, 8)))
    }
    for (const version of [1, 2] as const) {
      const producer = new TransactionalProducer(session, `version-${version}`, version)
      this.#writers.push(async () => {
        for (let left = 2; left > 0; left--) await producer.write(random.pick(ledgers), random.between(1, 3))
        await producer.end(random.pick(['commit', 'commit', 'abort']))
      })
    }
  }

  /** Writes while `restarts` runs. Two transactions stay open throughout, so they span two releases. */
  async during(restarts: () => Promise<void>): Promise<void> {
    const [ledger] = this.ledgersOf('spanning') as [PartitionLedger]
    const expected = ledger.committed().length + 2
    for (const [, producer] of this.#spanningTxns) await producer.write(ledger, 1)
    this.#isWriting = true
    const loops = this.#writers.map(write => this.#repeat(write))
    await restarts()
    this.#isWriting = false
    await Promise.all(loops)
    for (const [end, producer] of this.#spanningTxns) await producer.write(ledger, 1).then(() => producer.end(end))
    holds(ledger.committed().length === expected, 'REJECTED', () => 'an open transaction did not survive the restarts')
  }

  /** Waits until every producer has completed another write. */
  untilProgress(): Promise<void> {
    this.#pendingWriters = new Set(this.#writers)
    return until(() => this.#pendingWriters.size === 0, 'every producer has written', WAIT_MS_MAX)
  }

  /** Checks every replica, and throws Violation on a mismatch. Resolves with the number of committed records. */
  async verify(): Promise<number> {
    const deadlineMs = runningMs() + WAIT_MS_MAX
    for (const [ledger, ids] of this.#replicas) {
      for (const id of ids) {
        for (; ; await sleep(200)) {
          const violation = await verifyReplica(this.#session, ledger, id)
          if (violation === null) break
          if (runningMs() > deadlineMs) throw violation
        }
      }
    }
    return this.ledgers.reduce((sum, ledger) => sum + ledger.committed().length, 0)
  }

  async #repeat(write: () => Promise<void>): Promise<void> {
    while (this.#isWriting) {
      await write()
      this.#pendingWriters.delete(write)
      await sleep(this.#session.random.below(PAUSE_MS_MAX))
    }
  }
}
