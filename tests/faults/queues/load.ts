// Job queues as a load on five real brokers: producers in this process, and `streambus/queue` in worker processes.
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeClock } from '@streambus/base/node'
import { createClient, findCoordinator } from '@streambus/client'
import { Queue } from '@streambus/client/queue'
import type { TestCluster } from '@streambus/testkit'
import { Random } from '../../sim/kit/random.ts'
import { checkRunning, untilHealthy } from '../../support/cluster.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { Admin } from '../safety/admin.ts'
import { initProducerId } from '../safety/producers.ts'
import { retrying, type Session } from '../safety/session.ts'
import { Application } from './application.ts'
import type { QueueEvent } from './events.ts'
import { type Feature, limitedTo } from './features.ts'
import { createGroup, DEFAULT_WINDOW_MS, type Group, type GroupSettings, windowConfigOf } from './groups.ts'
import { type JobData, JobSource } from './jobs.ts'
import { drain, verify } from './verify.ts'
import { WorkerProcesses } from './worker-processes.ts'

export const BROKER_IDS = [1, 2, 3, 4, 5]
export const LOCK_MS = 3_000
const KEYS = 200
const APPLICATIONS_PER_TOPIC = 2

const PLAIN: GroupSettings = {
  lockMs: LOCK_MS,
  jobMsMax: 20,
  isKeyOrdered: false,
  isDelayEnabled: false,
  isReadCommitted: false,
  hasDeadLetters: true,
  backoffMs: 0,
  keepsLocks: false,
  usesRetryError: true,
  rateLimit: null
}

interface TopicPlan {
  readonly assignment: number[][]
  readonly windowMs?: number
  readonly groups: readonly GroupSettings[]
}

const TOPICS: readonly TopicPlan[] = [
  {
    assignment: [
      [1, 2, 3],
      [3, 4, 5],
      [5, 1, 2]
    ],
    groups: [PLAIN, { ...PLAIN, isKeyOrdered: true, isDelayEnabled: true, isReadCommitted: true, backoffMs: 100 }]
  },
  {
    assignment: [
      [2, 4],
      [4, 1]
    ],
    windowMs: 6_000,
    groups: [
      { ...PLAIN, isKeyOrdered: true, hasDeadLetters: false },
      { ...PLAIN, keepsLocks: true, rateLimit: { max: 12, per: 100 } }
    ]
  },
  { assignment: [[3]], groups: [{ ...PLAIN, isDelayEnabled: true, isReadCommitted: true, backoffMs: 100 }] }
]

export interface QueueLoadOptions {
  readonly cluster: TestCluster
  readonly directory: string
  readonly seed: number
  /** Jobs per second and topic, besides those in transactions. */
  readonly rate: number
  readonly features: readonly Feature[]
  readonly cleanup: Cleanup
  readonly log: (line: string) => void
}

export class QueueLoad {
  readonly workers: WorkerProcesses
  readonly #options: QueueLoadOptions
  readonly #session: Session
  readonly #sources: JobSource[] = []
  readonly #groups: Group[] = []
  /** One of the applications of each topic. */
  readonly #applications = new Map<JobSource, Application>()
  readonly #calls: QueueEvent[] = []
  #producers: Promise<void>[] = []

  constructor(options: QueueLoadOptions) {
    const { cluster, directory, seed, cleanup } = options
    const { bootstrap } = cluster
    const client = createClient({ bootstrap, clientId: 'campaign', requestTimeoutMs: 10_000 })
    this.#options = options
    this.#session = { client, clock: nodeClock, random: new Random(seed).fork('jobs') }
    this.workers = new WorkerProcesses({ directory, bootstrap, seed, groups: this.#groups })
    cleanup.add('the client', () => client.destroy())
    cleanup.add('workers', () => this.workers.killAll())
  }

  /** Creates the topics and groups, and starts the producers and one worker process per slot. */
  async start(slots: readonly number[]): Promise<void> {
    await this.#create()
    for (const slot of slots) this.workers.start(slot)
    this.#producers = this.#sources.flatMap(source => [this.#add(source), source.transact(this.#session, 1_000)])
    for (const source of this.#sources) {
      for (let count = 0; count < APPLICATIONS_PER_TOPIC; count++) this.#startApplication(source)
    }
  }

  /** Whether every group has completed a job after `sinceMs`. */
  hasProgressed(sinceMs: number): boolean {
    const handled = this.workers.events().filter(event => event.kind === 'handled' && event.atMs > sinceMs)
    return this.#groups.every(({ id }) => handled.some(({ groupId }) => groupId === id))
  }

  /** Drains the queues. Throws the first Violation. Resolves with the oracle's counts. */
  async finish(): Promise<Map<string, number>> {
    for (const source of this.#sources) source.isStopped = true
    await Promise.all(this.#producers)
    await Promise.all([...this.#applications.values()].map(application => application.unscheduleAll()))
    this.#options.log('the producers have stopped')
    await drain(this.#session, this.#groups)
    await this.healed()
    await this.workers.killAll()
    return verify(this.#session, this.#groups, this.#sources, { events: [...this.workers.events(), ...this.#calls] })
  }

  async healed(): Promise<void> {
    checkRunning(this.#options.cluster)
    this.workers.checkRunning()
    await untilHealthy(this.#session.client, BROKER_IDS)
  }

  async #create(): Promise<void> {
    const session = this.#session
    const { features } = this.#options
    await this.healed()
    await retrying(session, () => findCoordinator(session.client, 'setup'))
    await initProducerId(session, 'setup')
    for (const [index, { assignment, groups, ...plan }] of TOPICS.entries()) {
      const windowMs = (features.includes('ids') ? plan.windowMs : null) ?? DEFAULT_WINDOW_MS
      const configs = windowConfigOf(windowMs)
      const created = await new Admin(session).createTopic({ name: `jobs-${index}`, assignment, configs })
      const topic = { ...created, partitionCount: assignment.length, windowMs }
      this.#sources.push(new JobSource(topic, KEYS))
      for (const settings of groups) {
        const number = this.#groups.length
        const group = { ...limitedTo(features, settings), id: `group-${number}`, topic }
        await createGroup(session, group, [...BROKER_IDS, ...BROKER_IDS].slice(number, number + 3))
        this.#groups.push(group)
      }
    }
    await this.healed()
  }

  #startApplication(source: JobSource): void {
    const { cluster, features, cleanup, log } = this.#options
    const onError = (error: Error): void => log(`${source.topic.name}: ${error.message}`)
    const open = (group: Group): Queue<JobData> => {
      const queue = new Queue<JobData>(group.topic.name, { bootstrap: cluster.bootstrap, group: group.id, onError })
      cleanup.add('a queue', () => queue.close({ timeout: 0 }))
      return queue
    }
    const record = (event: QueueEvent): void => void this.#calls.push(event)
    const application = new Application({
      ...this.#session,
      source,
      groups: this.#groups,
      open,
      features,
      slowShare: 0.05,
      record
    })
    this.#applications.set(source, application)
    this.#producers.push(application.run())
  }

  /** A job whose `add` fails may be in the queue or not. */
  async #add(source: JobSource): Promise<void> {
    const { cluster, rate, log } = this.#options
    const { random } = this.#session
    const onError = (error: Error): void => log(`${source.topic.name}: ${error.message}`)
    const queue = new Queue<JobData>(source.topic.name, { bootstrap: cluster.bootstrap, onError })
    for (; !source.isStopped; await sleep(random.between(0, Math.round(2_000 / rate)))) {
      const { data, key, delayMs, added } = source.next(random)
      const options = { key: key ?? undefined, delay: delayMs ?? undefined }
      void queue.add(data, options).then(() => (added.isAcknowledged = true), onError)
    }
    await queue.close()
  }
}
