// Runs one seed of the queue scenario: share groups work through faults, drain, and are checked by the queue oracle.
import { findCoordinator } from '@streambus/client'
import { Application } from '../../../queues/application.ts'
import { type QueueEvent, recordShareRequests } from '../../../queues/events.ts'
import { BATCH_LIMIT, createGroup, type Group, windowConfigOf } from '../../../queues/groups.ts'
import { JobSource } from '../../../queues/jobs.ts'
import { drain, verify } from '../../../queues/verify.ts'
import { initProducerId } from '../../../safety/producers.ts'
import { retrying, type Session } from '../../../safety/session.ts'
import { Random, shuffled } from '../../kit/random.ts'
import { holds, Violation } from '../../kit/violation.ts'
import type { ClusterOutcome } from '../outcome.ts'
import { Tasks } from '../safety/tasks.ts'
import { SimCluster } from '../sim-cluster.ts'
import { Faults } from './faults.ts'
import { type BrokerFault, drawPlan, type Plan, settingsOf, type WorkerFault } from './plan.ts'
import { queueOf, Worker } from './workers.ts'

const FAULTS_MS = 12_000

export async function simulateQueues(options: {
  readonly seed: number
  readonly linesMax?: number
}): Promise<ClusterOutcome> {
  const { seed, linesMax = 0 } = options
  const random = new Random(seed)
  const plan = drawPlan(random.fork('plan'))
  const cluster = new SimCluster({ ...plan, seed, linesMax, settings: settingsOf(plan) })
  const { trace, loop } = cluster
  const run = new QueueRun(cluster, plan, random.fork('run'))
  const clock = cluster.newProcess()
  const recording = recordShareRequests(() => clock.wallMs(), run.record)
  trace.add(JSON.stringify(plan))
  let violation: Violation | null = null
  try {
    await cluster.run(() => run.play())
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('CRASH', String((error as Error).stack))
    trace.add(`VIOLATION ${violation.message}`)
  }
  recording[Symbol.dispose]()
  return { seed, hash: trace.digest(), events: loop.eventCount, violation, lines: trace.lines(), counts: run.counts }
}

class QueueRun {
  readonly counts = new Map<string, number>()
  readonly #cluster: SimCluster
  readonly #plan: Plan
  readonly #random: Random
  readonly #session: Session
  readonly #events: QueueEvent[] = []
  readonly #sources: JobSource[] = []
  readonly #groups: Group[] = []
  readonly #workers = new Map<Worker, Group>()
  /** One of the applications of each topic. */
  readonly #applications = new Map<JobSource, Application>()
  readonly #producers = new Tasks()

  constructor(cluster: SimCluster, plan: Plan, random: Random) {
    this.#cluster = cluster
    this.#plan = plan
    this.#random = random
    this.#session = cluster.session()
  }

  readonly record = (event: QueueEvent): void => {
    this.#events.push(event)
    if (event.kind !== 'started' && event.kind !== 'handled') this.#cluster.trace.add(JSON.stringify(event))
  }

  async play(): Promise<void> {
    const cluster = this.#cluster
    await this.#create()
    this.#startClients()
    await this.#injectFaults()
    cluster.trace.add('HEALING')
    for (const source of this.#sources) source.isStopped = true
    await cluster.until(() => cluster.healthProblem({ isBusy: true }) ?? this.#producers.problem())
    await Promise.all([...this.#applications.values()].map(application => application.unscheduleAll()))
    await drain(this.#session, this.#groups)
    const counts = await verify(this.#session, this.#groups, this.#sources, this.#events)
    for (const [name, count] of counts) this.counts.set(name, count)
  }

  async #create(): Promise<void> {
    const [cluster, session] = [this.#cluster, this.#session]
    const replicas = (count: number): number[] => shuffled(this.#random, cluster.ids).slice(0, count)
    // Internal topics are created now, so that they have all their replicas.
    await retrying(session, () => findCoordinator(session.client, 'setup'))
    if (this.#plan.compactsState) {
      const state = { name: '__consumer_offsets', id: '' }
      const error = await cluster.admin.replaceConfigs(state, { 'cleanup.policy': 'compact', 'segment.ms': '1000' })
      holds(error === 'NONE', 'REJECTED', () => `the settings of ${state.name} are rejected with ${error}`)
    }
    if (this.#plan.topics.some(({ hasTransactions }) => hasTransactions)) await initProducerId(session, 'setup')
    for (const [index, { partitions, replicationFactor, keys, windowMs }] of this.#plan.topics.entries()) {
      const assignment = Array.from({ length: partitions }, () => replicas(replicationFactor))
      const configs = { ...BATCH_LIMIT, ...windowConfigOf(windowMs) }
      const topic = await cluster.admin.createTopic({ name: `jobs-${index}`, assignment, configs })
      this.#sources.push(new JobSource({ ...topic, partitionCount: partitions, windowMs }, keys))
    }
    for (const [index, settings] of this.#plan.groups.entries()) {
      const group = {
        ...settings,
        id: `group-${index}`,
        mayDropErrorTexts: this.#plan.hasTightLimits,
        topic: (this.#sources[settings.topicIndex] as JobSource).topic
      }
      await createGroup(session, group, replicas(this.#random.pick([1, 3, 3])))
      this.#groups.push(group)
    }
    await cluster.healed()
  }

  #startClients(): void {
    const { topics, groups, pauseMsMax } = this.#plan
    for (const [index, source] of this.#sources.entries()) {
      const session = this.#cluster.session()
      for (let partition = 0; partition < source.topic.partitionCount; partition++) {
        this.#producers.start('a producer', () => source.produce(session, partition, pauseMsMax))
      }
      if (topics[index]?.hasTransactions)
        this.#producers.start('a transaction', () => source.transact(session, pauseMsMax))
      for (let count = 0; count < (topics[index]?.applications ?? 0); count++) this.#startApplication(source)
    }
    for (const [index, group] of this.#groups.entries()) {
      for (let count = 0; count < (groups[index]?.workers ?? 0); count++) this.#startWorker(group)
    }
  }

  #startApplication(source: JobSource): void {
    const process = this.#cluster.session()
    const application = new Application({
      ...process,
      source,
      groups: this.#groups,
      open: group => queueOf(this.#cluster, process, group),
      features: this.#plan.features,
      slowShare: 0.3,
      record: this.record
    })
    this.#applications.set(source, application)
    this.#producers.start('an application', () => application.run())
  }

  #startWorker(group: Group): void {
    this.#workers.set(new Worker(this.#cluster, group, this.record), group)
  }

  /** Resolves when all injected faults have been repaired. */
  async #injectFaults(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random]
    const faults = new Faults(cluster, random)
    const tasks = new Tasks()
    for (const endMs = cluster.nowMs + FAULTS_MS; cluster.nowMs < endMs; ) {
      await cluster.sleep(random.between(1, 2 * this.#plan.calmMs))
      if (this.#plan.faults.length === 0) continue
      const fault = random.pick(this.#plan.faults)
      this.counts.set(fault, (this.counts.get(fault) ?? 0) + 1)
      tasks.start(fault, async () => {
        if (!fault.startsWith('worker')) return faults.ofBroker(fault as BrokerFault)
        const [worker, group] = random.pick([...this.#workers])
        if (!(await faults.ofWorker(fault as WorkerFault, worker))) return
        this.#workers.delete(worker)
        this.#startWorker(group)
      })
    }
    await cluster.until(() => tasks.problem())
  }
}
