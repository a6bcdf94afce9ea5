// Rounds on real processes: stop or kill all brokers under load, damage the files of one, restart, check every replica.

import path from 'node:path'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import type { TestCluster } from '@streambus/testkit'
import { ClusterClient, Connection, parseBootstrap, sleep } from '@streambus/wire-client'
import { runningMs, withTimeout } from '../../../tools/wait.ts'
import { Random } from '../../sim/kit/random.ts'
import { Violation } from '../../sim/kit/violation.ts'
import { checkRunning, healthProblem, IDS } from '../../support/cluster.ts'
import { Admin, type NewTopic } from './admin.ts'
import {
  applyDamage,
  describeDamage,
  drawDamage,
  drawTarget,
  type FileClass,
  type Target,
  targetsIn
} from './damage.ts'
import { PartitionLedger } from './ledger.ts'
import { IdempotentProducer, TransactionalProducer } from './producers.ts'
import type { Session } from './session.ts'
import { probeLeader, verifyReplica } from './verify-replica.ts'

const HEAL_MS_MAX = 60_000
const POLL_MS = 50
/** The topics are replaced after this many rounds, so that reading all replicas stays cheap. */
const ROUNDS_PER_TOPIC = 10
const SMALL_SEGMENTS = { 'segment.bytes': '2048' }

/** Every acknowledged record is on at least two replicas, so it must survive the loss of one. */
const TOPICS: readonly NewTopic[] = [
  { name: 'plain', assignment: rotations(3), configs: SMALL_SEGMENTS },
  { name: 'pair', assignment: rotations(2), configs: { ...SMALL_SEGMENTS, 'min.insync.replicas': '2' } },
  {
    name: 'compacted',
    assignment: rotations(3),
    configs: {
      ...SMALL_SEGMENTS,
      'cleanup.policy': 'compact',
      'delete.retention.ms': '500',
      'min.cleanable.dirty.ratio': '0.01'
    }
  }
]

export interface CampaignOptions {
  readonly seed: number
  /** Classes of files that are not damaged. */
  readonly spared: readonly FileClass[]
}

export class Campaign {
  readonly #cluster: TestCluster
  readonly #options: CampaignOptions
  readonly #random: Random
  readonly #session: Session & { readonly onAcknowledged: () => void }
  readonly #admin: Admin
  readonly #transactional: TransactionalProducer
  #producers = new Map<PartitionLedger, IdempotentProducer>()
  #isWriting = false
  #isClosed = false
  batchCount = 0

  constructor(cluster: TestCluster, options: CampaignOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#random = new Random(options.seed)
    const client = new ClusterClient({
      bootstrap: parseBootstrap(cluster.bootstrap),
      clock: nodeClock,
      open: async address => {
        // Never resolve once the campaign is closed, so that retry loops stop.
        if (this.#isClosed) await new Promise(() => {})
        return Connection.open({ address, clientId: 'safety', requestTimeoutMs: 5_000 })
      }
    })
    const onAcknowledged = (): void => void this.batchCount++
    this.#session = { client, clock: nodeClock, random: this.#random.fork('clients'), onAcknowledged }
    this.#admin = new Admin(this.#session)
    this.#transactional = new TransactionalProducer(this.#session, 'transfers')
  }

  /** Rounds are numbered from 1. `report` gets the faults. Throws Violation. */
  async round(number: number, report: (what: string) => void): Promise<void> {
    const random = this.#random.fork(`round ${number}`)
    if (number % ROUNDS_PER_TOPIC === 1) await this.#withTimeout('replacing the topics', this.#replaceTopics(number))
    this.#isWriting = true
    const written = this.#write()
    await Promise.race([written, sleep(nodeClock, random.between(100, 400))])
    checkRunning(this.#cluster)
    const isKill = random.chance(0.6)
    report(isKill ? 'kill -9' : 'SIGTERM')
    await this.#onAllBrokers(isKill ? 'kill' : 'stop')
    this.#isWriting = false
    this.#corruptFiles(random, report)
    await this.#onAllBrokers('start')
    // Read at once, because real consumers do not wait for the repair either.
    await Promise.all([...this.#producers.keys()].map(ledger => probeLeader(this.#session, ledger)))
    await this.#withTimeout('the last writes', written)
    await this.#verify()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#isWriting = false
    await this.#session.client.destroy()
  }

  /** The cluster's own `stop` would stop one broker at a time, and its `start` would wait until all have joined. */
  async #onAllBrokers(action: 'kill' | 'stop' | 'start'): Promise<void> {
    await Promise.all(this.#cluster.brokers.map(broker => broker[action]())).catch((error: Error) => {
      throw new Violation('EXIT', error.message.split(';', 1)[0] ?? '')
    })
  }

  async #replaceTopics(number: number): Promise<void> {
    await this.#verify()
    for (const { topic, index } of this.#producers.keys()) if (index === 0) await this.#admin.deleteTopic(topic)
    this.#producers = new Map()
    for (const wanted of TOPICS) {
      const topic = await this.#admin.createTopic({ ...wanted, name: `${wanted.name}${number}` })
      for (const index of wanted.assignment.keys()) {
        const ledger = new PartitionLedger({ topic, index }, wanted.name === 'compacted')
        this.#producers.set(ledger, new IdempotentProducer(this.#session, ledger))
      }
    }
    const [first] = this.#producers.keys()
    if (first !== undefined) await this.#transactional.write(first, 1)
    await this.#transactional.end('commit')
    await this.#verify()
  }

  /** Resolves when writing has been turned off and all that was sent is acknowledged. */
  #write(): Promise<unknown> {
    const { random } = this.#session
    const ledgers = [...this.#producers.keys()]
    const repeat = async (step: () => Promise<void>): Promise<void> => {
      while (this.#isWriting) await step().then(() => sleep(nodeClock, random.between(0, 60)))
    }
    const transact = async (): Promise<void> => {
      for (let left = 2; left > 0; left--) await this.#transactional.write(random.pick(ledgers), random.between(1, 3))
      await this.#transactional.end(random.pick(['commit', 'commit', 'abort']))
    }
    const writes = [...this.#producers.values()].map(producer => repeat(() => producer.write(random.between(1, 4))))
    return Promise.all([...writes, repeat(transact)])
  }

  #corruptFiles(random: Random, report: (what: string) => void): void {
    const id = random.pick(IDS)
    const root = path.join(this.#cluster.dataDir, String(id))
    const wholeDisk = { path: root, class: 'identity', isDirectory: true, directory: null } as const
    const earlierTargets: Target[] = []
    for (let left = random.pick([1, 1, 2, 4]); left > 0 && nodeDisk.exists(root); left--) {
      const targets = [...targetsIn(nodeDisk, root), wholeDisk]
      const allowed = targets.filter(target => !this.#options.spared.includes(target.class))
      const target = drawTarget(random, allowed, earlierTargets)
      if (target === null) return
      earlierTargets.push(target)
      const damage = drawDamage(random, nodeDisk, target)
      report(describeDamage(damage))
      applyDamage(nodeDisk, damage)
    }
  }

  /** Waits until the cluster is healthy, before and after every replica has served all its records. */
  async #verify(): Promise<void> {
    const untilMs = runningMs() + HEAL_MS_MAX
    for (;;) {
      checkRunning(this.#cluster)
      const violation =
        (await this.#healthViolation()) ?? (await this.#replicaViolation()) ?? (await this.#healthViolation())
      if (violation === null) return
      if (runningMs() > untilMs) throw violation
      await sleep(nodeClock, POLL_MS)
    }
  }

  async #healthViolation(): Promise<Violation | null> {
    const problem = await healthProblem(this.#session.client)
    return problem === null ? null : new Violation('NOT_HEALED', problem)
  }

  async #replicaViolation(): Promise<Violation | null> {
    const reads = [...this.#producers.keys()].flatMap(ledger => {
      const { assignment = [] } = TOPICS.find(({ name }) => ledger.topic.name.startsWith(name)) ?? {}
      return (assignment[ledger.index] ?? []).map(id => verifyReplica(this.#session, ledger, id))
    })
    return (await Promise.all(reads)).find(violation => violation !== null) ?? null
  }

  async #withTimeout(what: string, work: Promise<unknown>): Promise<void> {
    const isSettled = await withTimeout(Promise.allSettled([work]), what, HEAL_MS_MAX).then(Boolean, () => false)
    if (isSettled) return void (await work)
    checkRunning(this.#cluster)
    throw (await this.#healthViolation()) ?? new Violation('NOT_HEALED', `${what} took more than ${HEAL_MS_MAX} ms`)
  }
}

/** Three partitions, one led by each broker. */
function rotations(replicationFactor: number): number[][] {
  return IDS.map((_, first) => [...IDS, ...IDS].slice(first, first + replicationFactor))
}
