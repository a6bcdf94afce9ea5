// One scenario's access to its cluster: prefixed names, clients, the CLI and the events that prove the scenario.
import { setTimeout as sleep } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import { mustRun } from '../../../tools/drill/run-cli.ts'
import { eventually } from '../../../tools/wait.ts'
import { spawnClient } from '../../faults/failover/client-process.ts'
import type { Cluster } from './cluster.ts'
import { type ClientEvent, eventsNamed } from './oracle.ts'
import { type KafkajsClient, type Login, type Moment, prefixed, type ScenarioOf, type TopicSpec } from './scenario.ts'

const BACKLOG_BATCH_RECORDS = 1_000

export type Scenario = ScenarioOf<Stage>

export class Stage {
  readonly scenario: Scenario
  readonly cluster: Cluster
  /** The path of a Python with confluent-kafka and kafka-python. */
  readonly python: string
  readonly events: ClientEvent[] = []
  readonly #waiting = new Map<string, PromiseWithResolvers<void>>()

  constructor(scenario: Scenario, cluster: Cluster, python: string) {
    this.scenario = scenario
    this.cluster = cluster
    this.python = python
  }

  /** Adds the scenario's prefix to a topic, group, client id, user or transactional id. */
  name(name: string): string {
    return prefixed(this.scenario, name)
  }

  event(name: string, count = 1): void {
    const event = { at: this.cluster.now(), name, count }
    this.events.push(event)
    for (const [moment, { resolve }] of this.#waiting) if (eventsNamed([event], moment).length > 0) resolve()
  }

  async at(moment: Moment): Promise<void> {
    if (typeof moment === 'number') return sleep(Math.max(0, moment - this.cluster.now()) * 1_000)
    if (eventsNamed(this.events, moment).length > 0) return
    const waiting = this.#waiting.get(moment) ?? Promise.withResolvers<void>()
    this.#waiting.set(moment, waiting)
    await waiting.promise
  }

  /** Runs a `streambus` command, and returns its output. */
  cli(args: readonly string[], stdin: readonly string[] = []): Promise<string> {
    return mustRun(this.cluster.addresses().join(','), args, stdin)
  }

  /** The SASL options of the Node libraries. */
  sasl({ user, password, mechanism = 'SCRAM-SHA-256' }: Login): Record<'mechanism' | 'username' | 'password', string> {
    return { mechanism, username: this.name(user), password }
  }

  kafkajs(client: string, login?: Login, options?: KafkajsClient): Kafka {
    return new Kafka({
      clientId: this.name(client),
      brokers: this.cluster.addresses(login !== undefined),
      connectionTimeout: 10_000,
      logLevel: logLevel.NOTHING,
      ...(login && { sasl: this.sasl(login) as SASLOptions }),
      ...options
    })
  }

  /**
   * Runs a program, whose output lines `EVENT [COUNT]` become the client's events. Each key of `input` is written to
   * its stdin as a line, at the given moment. Rejects if the program fails.
   */
  spawn(client: string, command: readonly string[], input: Readonly<Record<string, Moment>> = {}): Promise<void> {
    const child = spawnClient(command, line => {
      const [event, count = 1] = line.split(' ')
      this.event(`${client}.${event}`, Number(count))
    })
    // A client may exit before it reads its input.
    child.stdin?.on('error', () => {})
    for (const [line, moment] of Object.entries(input)) void this.at(moment).then(() => child.stdin?.write(`${line}\n`))
    return new Promise((resolve, reject) => {
      child.once('error', reject)
      child.once('close', code => (code === 0 ? resolve() : reject(new Error(`${client} exited with ${code}`))))
    })
  }

  /** Creates the internal topics, so that the first clients do not wait for their coordinators. */
  async loadCoordinators(): Promise<void> {
    const kafka = this.kafkajs('setup')
    const retry = { retries: 10 }
    const [admin, producer] = [kafka.admin({ retry }), kafka.producer({ transactionalId: 'setup', idempotent: true })]
    await Promise.all([admin.connect(), producer.connect()])
    await eventually(async () => void (await admin.fetchOffsets({ groupId: 'setup' })), 60_000)
    await (await producer.transaction()).abort()
    await Promise.all([admin.disconnect(), producer.disconnect()])
  }

  async createTopic(name: string, spec: TopicSpec): Promise<void> {
    const topic = this.name(name)
    const { partitions = 2, replicationFactor = 1 + (crc32(topic) % 3), config = {}, backlog } = spec
    const replicaAssignment = spec.replicas?.map((replicas, partition) => ({ partition, replicas }))
    const placement = replicaAssignment ? { replicaAssignment } : { numPartitions: partitions, replicationFactor }
    const configEntries = Object.entries(config).map(([key, value]) => ({ name: key, value: String(value) }))
    const admin = this.kafkajs('setup').admin()
    await admin.connect()
    await admin.createTopics({ topics: [{ topic, configEntries, ...placement }], timeout: 30_000 })
    await admin.disconnect()
    if (backlog === undefined) return
    const producer = this.kafkajs('setup').producer()
    await producer.connect()
    const timestamp = String(Date.now() - (backlog.ageSeconds ?? 0) * 1_000)
    for (let left = backlog.records; left > 0; left -= BACKLOG_BATCH_RECORDS) {
      const length = Math.min(left, BACKLOG_BATCH_RECORDS)
      await producer.send({ topic, messages: Array.from({ length }, () => ({ value: 'backlog', timestamp })) })
    }
    await producer.disconnect()
  }
}
