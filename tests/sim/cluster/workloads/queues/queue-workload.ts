// The workload `queues`: applications add, schedule and cancel jobs, and the workers of share groups run them. The
// backlog must return to zero, and the queue oracle checks every request against the logs.
import { findCoordinator } from '@streambus/client'
import { KEEP_JOBS_SETTING, OFFSETS_TOPIC } from '@streambus/protocol'
import { Application } from '../../../../faults/queues/application.ts'
import { type QueueEvent, recordShareRequests } from '../../../../faults/queues/events.ts'
import {
  BATCH_LIMIT,
  createGroup,
  DEAD_LETTER_OPT_IN,
  DEFAULT_WINDOW_MS,
  deadLetterTopicOf,
  type Group,
  windowConfigOf
} from '../../../../faults/queues/groups.ts'
import { JobSource } from '../../../../faults/queues/jobs.ts'
import { drain, verify } from '../../../../faults/queues/verify.ts'
import { initProducerId } from '../../../../faults/safety/producers.ts'
import { retrying } from '../../../../faults/safety/session.ts'
import type { Random } from '../../../kit/random.ts'
import { JOB_CONTROL_VERSION, QUEUE_STATE_VERSION, SHARE_GROUP_VERSION } from '../../parts.ts'
import type { Context } from '../../safety/context.ts'
import { Tasks } from '../../safety/tasks.ts'
import type { ClientProcess } from '../../sim-cluster.ts'
import { createOwnTopic, drawFaultMs, drawReplicas, stallClient, type Workload } from '../workload.ts'
import { JobArchive } from './job-archive.ts'
import { drawQueuePlan, type QueuePlan } from './plan.ts'
import { queueOf, Worker } from './workers.ts'

const SLOWDOWN_JOBS = 150
/** Holds the largest batch of jobs. */
const SEGMENT_BYTES = '8192'

export class QueueWorkload implements Workload, Disposable {
  readonly #context: Context
  readonly #random: Random
  readonly #session: ClientProcess
  readonly #recording: Disposable
  readonly #events: QueueEvent[] = []
  readonly #sources: JobSource[] = []
  readonly #groups: Group[] = []
  readonly #workers = new Map<Worker, Group>()
  /** The processes that add jobs. */
  readonly #producers: ClientProcess[] = []
  /** One of the applications of each topic. */
  readonly #applications = new Map<JobSource, Application>()
  readonly #archives = new Map<string, JobArchive>()
  readonly #tasks = new Tasks()
  #isRunning = false

  constructor(context: Context, random: Random) {
    this.#context = context
    this.#random = random
    this.#session = context.cluster.session()
    this.#recording = recordShareRequests(() => this.#session.clock.wallMs(), this.#record)
  }

  get topicNames(): string[] {
    const jobs = this.#sources.map(({ topic }) => topic.name)
    return this.#isRunning ? [OFFSETS_TOPIC, ...jobs, ...jobs, ...this.#deadLetterTopics] : []
  }

  /** Runs in the first episode in which the cluster has share groups. */
  async start(): Promise<void> {
    const { cluster } = this.#context
    const { protocolVersion } = cluster.image
    if (this.#sources.length > 0 || protocolVersion < SHARE_GROUP_VERSION) return
    const plan = drawQueuePlan(this.#random, protocolVersion >= JOB_CONTROL_VERSION)
    cluster.trace.add(`queues: ${JSON.stringify(plan)}`)
    await this.#create(plan)
    this.#startClients(plan)
    this.#isRunning = true
    await cluster.sleep(this.#random.pick([300, 1_500]))
  }

  async disturb(): Promise<void> {
    const random = this.#random
    if (!this.#isRunning || this.#workers.size === 0) return
    const [worker, group] = random.pick([...this.#workers])
    const how = random.pick(['stall', 'stall', 'kill', 'power', 'restart', 'dead-letter outage'] as const)
    this.#context.count(`queue event (${how})`)
    if (how === 'stall') return stallClient(this.#context, worker.process)
    if (how === 'dead-letter outage') return this.#rejectDeadLetters()
    this.#context.cluster.trace.add(`FAULT: ${how} of ${worker.process.name}`)
    this.#workers.delete(worker)
    if (how === 'restart') await worker.stop()
    else worker.process.end(how)
    this.#startWorker(group)
  }

  calm(): void {
    for (const source of this.#sources) source.isStopped = true
  }

  async finish(): Promise<void> {
    const { cluster, plan, count } = this.#context
    if (!this.#isRunning) return
    await cluster.until(() => this.#tasks.problem())
    await Promise.all([...this.#applications.values()].map(application => application.unscheduleAll()))
    await drain(this.#session, this.#groups)
    const recording = { events: this.#events, clockSkewMs: plan.clockSkewMs, archives: this.#archives }
    for (const [name, times] of await verify(this.#session, this.#groups, this.#sources, recording)) count(name, times)
    for (const { running } of cluster.machines.values()) {
      for (const { replica } of running?.partitions.leaderships() ?? [])
        if (replica.limits.keepsJobs) count('finished jobs deleted by retention', replica.clientLogStart)
    }
    this.#isRunning = false
    for (const { end } of [...this.#producers, ...[...this.#workers.keys()].map(({ process }) => process)]) end('kill')
  }

  [Symbol.dispose](): void {
    this.#recording[Symbol.dispose]()
  }

  get #deadLetterTopics(): string[] {
    return this.#groups.filter(({ hasDeadLetters }) => hasDeadLetters).map(deadLetterTopicOf)
  }

  readonly #record = (event: QueueEvent): void => {
    if (!this.#groups.some(({ id }) => id === event.groupId)) return
    this.#events.push(event)
    if (event.kind !== 'started' && event.kind !== 'handled') this.#context.cluster.trace.add(JSON.stringify(event))
  }

  async #create({ topics, groups }: QueuePlan): Promise<void> {
    const { cluster, plan } = this.#context
    const session = this.#session
    // Internal topics are created now, so that they have all the replicas that they should.
    await retrying(session, () => findCoordinator(session.client, 'setup'))
    if (topics.some(({ hasTransactions }) => hasTransactions)) await initProducerId(session, 'setup')
    const mayExpire = cluster.image.protocolVersion >= QUEUE_STATE_VERSION
    for (const [index, { partitions: numPartitions, keys, windowMs }] of topics.entries()) {
      // The shortest retention that job ids allow.
      const keepsJobs = mayExpire && windowMs < DEFAULT_WINDOW_MS
      const retention = keepsJobs && {
        [KEEP_JOBS_SETTING]: 'true',
        'retention.ms': String(windowMs),
        'segment.ms': '500'
      }
      const configs = { ...BATCH_LIMIT, 'segment.bytes': SEGMENT_BYTES, ...windowConfigOf(windowMs), ...retention }
      const topic = await createOwnTopic(this.#context, this.#random, { name: `jobs-${index}`, numPartitions, configs })
      const source = new JobSource({ ...topic, partitionCount: numPartitions, windowMs }, keys, SLOWDOWN_JOBS)
      this.#sources.push(source)
      if (keepsJobs) this.#archives.set(topic.name, new JobArchive(session, source.topic))
      await this.#archives.get(topic.name)?.storeOffsets()
    }
    for (const [index, settings] of groups.entries()) {
      const { topic } = this.#sources[settings.topicIndex] as JobSource
      const group = { ...settings, id: `workers-${index}`, mayDropErrorTexts: plan.hasTightQueueLimits, topic }
      await createGroup(session, group, drawReplicas(cluster.ids, this.#random))
      this.#groups.push(group)
    }
    await cluster.healed({ isBusy: true })
  }

  #startClients({ topics, groups, pauseMsMax, features }: QueuePlan): void {
    const { cluster } = this.#context
    for (const [index, source] of this.#sources.entries()) {
      const session = this.#newProducer()
      const archive = this.#archives.get(source.topic.name)
      const topicGroups = this.#groups.filter(({ topic }) => topic === source.topic)
      if (archive !== undefined) this.#tasks.start('the archive of jobs', () => archive.run(source, topicGroups))
      for (let partition = 0; partition < source.topic.partitionCount; partition++) {
        this.#tasks.start('a producer of jobs', () => source.produce(session, partition, pauseMsMax))
      }
      if (topics[index]?.hasTransactions) this.#tasks.start('a transaction', () => source.transact(session, pauseMsMax))
      for (let count = 0; count < (topics[index]?.applications ?? 0); count++) {
        const process = this.#newProducer()
        const open = (group: Group): ReturnType<typeof queueOf> => queueOf(cluster, process, group)
        const options = { ...process, source, groups: this.#groups, open, features, record: this.#record }
        const application = new Application({ ...options, slowShare: 0.3 })
        this.#applications.set(source, application)
        this.#tasks.start('an application', () => application.run())
      }
    }
    for (const [index, group] of this.#groups.entries()) {
      for (let count = 0; count < (groups[index]?.workers ?? 0); count++) this.#startWorker(group)
    }
  }

  #newProducer(): ClientProcess {
    const process = this.#context.users.session()
    this.#producers.push(process)
    return process
  }

  #startWorker(group: Group): void {
    this.#workers.set(new Worker(this.#context.users.session(), group, this.#record), group)
  }

  async #rejectDeadLetters(): Promise<void> {
    const { cluster } = this.#context
    const topic = cluster.image.topicByName(this.#random.pick(['', ...this.#deadLetterTopics]))
    if (topic === undefined) return
    cluster.trace.add(`FAULT: ${topic.name} rejects dead letters`)
    await cluster.admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'false')
    await cluster.sleep(drawFaultMs(this.#random))
    await cluster.admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'true')
    // A request that has timed out can arrive later, and reject the dead letters again.
    void (async () => {
      for (; this.#isRunning; await cluster.sleep(5_000)) {
        const isOptedIn = cluster.image.configsOf('topic', topic.name).get(DEAD_LETTER_OPT_IN) === 'true'
        if (!isOptedIn) await cluster.admin.setConfig(topic, DEAD_LETTER_OPT_IN, 'true')
      }
    })()
  }
}
