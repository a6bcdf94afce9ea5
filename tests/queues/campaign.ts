// Runs job queues on five real brokers, with `streambus/queue` in worker processes, and kills brokers and workers.
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeClock } from '@streambus/base/node'
import { createClient, findCoordinator } from '@streambus/client'
import { Queue } from '@streambus/client/queue'
import { eventually } from '../../tools/wait.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { Admin } from '../safety/admin.ts'
import { initProducerId } from '../safety/producers.ts'
import { healthProblem, type RealCluster } from '../safety/real-cluster.ts'
import { retrying, type Session } from '../safety/session.ts'
import { Random } from '../sim/kit/random.ts'
import { holds } from '../sim/kit/violation.ts'
import { createGroup, type Group, type GroupSettings } from './groups.ts'
import { type JobData, JobSource } from './jobs.ts'
import { drain, verify } from './verify.ts'
import { WorkerProcesses } from './worker-processes.ts'

export const BROKER_IDS = [1, 2, 3, 4, 5]
const WORKER_SLOTS = [0, 1, 2]
const KEYS = 200
const LOCK_MS = 3_000
const DOWN_MS_MAX = 4_000
const HEAL_MS_MAX = 120_000

const PLAIN: GroupSettings = {
  lockMs: LOCK_MS,
  jobMsMax: 20,
  isKeyOrdered: false,
  isDelayEnabled: false,
  isReadCommitted: false,
  hasDeadLetters: true,
  backoffMs: 0
}

const TOPICS: readonly { readonly assignment: number[][]; readonly groups: readonly GroupSettings[] }[] = [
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
    groups: [{ ...PLAIN, isKeyOrdered: true, hasDeadLetters: false }]
  },
  { assignment: [[3]], groups: [{ ...PLAIN, isDelayEnabled: true, isReadCommitted: true, backoffMs: 100 }] }
]

export interface CampaignOptions {
  readonly cluster: RealCluster
  readonly directory: string
  readonly seed: number
  /** Jobs per second and topic, besides those in transactions. */
  readonly rate: number
  readonly cleanup: Cleanup
  readonly log: (line: string) => void
}

export class Campaign {
  readonly #options: CampaignOptions
  readonly #random: Random
  readonly #session: Session
  readonly #sources: JobSource[] = []
  readonly #groups: Group[] = []
  readonly #workers: WorkerProcesses
  #killCount = 0

  constructor(options: CampaignOptions) {
    const { cluster, directory, seed, cleanup } = options
    const { bootstrap } = cluster
    const client = createClient({ bootstrap, clientId: 'campaign', requestTimeoutMs: 10_000 })
    this.#options = options
    this.#random = new Random(seed)
    this.#session = { client, clock: nodeClock, random: this.#random.fork('jobs') }
    this.#workers = new WorkerProcesses({ directory, bootstrap, seed, groups: this.#groups })
    cleanup.add('the client', () => client.destroy())
    cleanup.add('workers', () => this.#workers.killAll())
  }

  /** Throws the first Violation. Resolves with the oracle's counts. */
  async run(kills: number): Promise<Map<string, number>> {
    const session = this.#session
    await this.#create()
    for (const slot of WORKER_SLOTS) this.#workers.start(slot)
    const producing = Promise.all(this.#sources.flatMap(source => [this.#add(source), source.transact(session, 1_000)]))
    while (this.#killCount < kills) {
      await sleep(this.#random.between(1_000, 3_000))
      await this.#round(kills - this.#killCount)
      await this.#healed()
    }
    for (const source of this.#sources) source.isStopped = true
    await producing
    this.#options.log('the producers have stopped')
    await drain(session, this.#groups)
    await this.#healed()
    await this.#workers.killAll()
    return verify(session, this.#groups, this.#sources, this.#workers.events())
  }

  async #create(): Promise<void> {
    const session = this.#session
    await this.#healed()
    await retrying(session, () => findCoordinator(session.client, 'setup'))
    await initProducerId(session, 'setup')
    for (const [index, { assignment, groups }] of TOPICS.entries()) {
      const created = await new Admin(session).createTopic({ name: `jobs-${index}`, assignment })
      const topic = { ...created, partitionCount: assignment.length }
      this.#sources.push(new JobSource(topic, KEYS))
      for (const settings of groups) {
        const number = this.#groups.length
        const group = { ...settings, id: `group-${number}`, topic }
        await createGroup(session, group, [...BROKER_IDS, ...BROKER_IDS].slice(number, number + 3))
        this.#groups.push(group)
      }
    }
    await this.#healed()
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

  /** Kills up to two brokers and up to two workers within two seconds, and sometimes pauses a worker past its locks. */
  async #round(killsMax: number): Promise<void> {
    const random = this.#random
    const { cluster, log } = this.#options
    const some = (all: readonly number[]): number[] => [
      ...new Set([random.pick(all), random.pick(all)].slice(random.below(2)))
    ]
    const slots = some(WORKER_SLOTS)
    const victims = [
      ...some(BROKER_IDS).map(id => ({ name: `broker ${id}`, process: cluster.broker(id) })),
      ...slots.map(slot => ({
        name: `worker ${slot}`,
        process: { kill: () => this.#workers.kill(slot), start: async () => this.#workers.start(slot) }
      }))
    ]
    const faults = victims.slice(0, killsMax).map(async ({ name, process }) => {
      const [beforeMs, downMs] = [random.between(0, 2_000), random.between(0, DOWN_MS_MAX)]
      await sleep(beforeMs)
      log(`kill ${++this.#killCount}: ${name}, for ${downMs} ms`)
      await process.kill()
      await sleep(downMs)
      await process.start()
    })
    const spared = WORKER_SLOTS.find(slot => !slots.includes(slot))
    if (spared !== undefined && random.chance(0.25)) {
      log(`worker ${spared} is paused`)
      faults.push(this.#workers.pause(spared, 1.5 * LOCK_MS))
    }
    await Promise.all(faults)
  }

  async #healed(): Promise<void> {
    this.#options.cluster.checkRunning()
    this.#workers.checkRunning()
    await eventually(async () => {
      await sleep(100)
      const problem = await healthProblem(this.#session.client, BROKER_IDS)
      holds(problem === null, 'NOT_HEALED', () => problem ?? '')
    }, HEAL_MS_MAX)
  }
}
