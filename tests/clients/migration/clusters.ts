// Starts the two clusters of the migration test, and kills their brokers.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { ALL_MECHANISMS, alterUser, viaController } from '@streambus/admin'
import { createClient, listGroups, withClient } from '@streambus/client'
import { SpawnedBroker, startBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { Program } from '../../support/program.ts'
import { issue } from '../security/pki.ts'
import { report, retry } from './guide.ts'
import { KAFKA_IDS, Kafka, type Release, zooKeeperCommand } from './kafka.ts'

export const PASSWORDS = { admin: 'admin-test-password', app: 'app-test-password', mirror: 'mirror-test-password' }
const ADMINISTRATOR = `SCRAM-SHA-256=[name=admin,password=${PASSWORDS.admin}]`
const SECURITY = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'super.users': 'User:admin'
}

function securityOf({ isOpen }: Release): Record<string, string> {
  return isOpen ? { ...SECURITY, 'allow.everyone.if.no.acl.found': 'true' } : SECURITY
}

export interface Environment {
  readonly release: Release
  /** The arguments of the clients' JVMs. */
  readonly java: readonly string[]
  /** The arguments of the JVMs of Kafka's brokers and ZooKeeper. */
  readonly serverJava: readonly string[]
  readonly directory: string
  readonly cleanup: Cleanup
  /** Selects the first broker to kill. */
  readonly seed: number
}

interface ClusterOptions {
  readonly name: string
  readonly bootstrap: string
  readonly registry: string
  /** The CA's PEM file; null without TLS. */
  readonly caFile: string | null
  /** By node id. */
  readonly brokers: readonly (Kafka | SpawnedBroker)[]
}

export class Cluster {
  readonly name: string
  readonly bootstrap: string
  readonly registry: string
  readonly client: ClusterClient
  readonly #options: ClusterOptions
  readonly #directory: string
  #nextVictim: number

  constructor({ directory, cleanup, seed }: Environment, options: ClusterOptions) {
    const { name, bootstrap, registry, caFile } = options
    this.name = name
    this.bootstrap = bootstrap
    this.registry = registry
    this.#options = options
    this.#directory = directory
    this.#nextVictim = seed
    const login = { mechanism: 'SCRAM-SHA-256', username: 'admin', password: PASSWORDS.admin } as const
    const tls =
      caFile === null ? null : { ca: fs.readFileSync(caFile, 'utf8'), checksHostName: true, checksCertificate: true }
    this.client = createClient({ bootstrap, clientId: 'ledger', security: { tls, login } })
    cleanup.add(`client of ${name}`, () => this.client.destroy())
    for (const user of ['admin', 'app'] as const) fs.writeFileSync(this.properties(user), this.settingsOf(user))
  }

  /** The path of a user's client properties. */
  properties(user: 'admin' | 'app'): string {
    return path.join(this.#directory, `${this.name}${user === 'admin' ? '' : '-app'}.properties`)
  }

  settingsOf(user: keyof typeof PASSWORDS): string {
    const { caFile } = this.#options
    const module = 'org.apache.kafka.common.security.scram.ScramLoginModule'
    const tls = ['security.protocol=SASL_SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${caFile}`]
    return [
      `bootstrap.servers=${this.bootstrap}`,
      ...(caFile === null ? ['security.protocol=SASL_PLAINTEXT'] : tls),
      'sasl.mechanism=SCRAM-SHA-256',
      `sasl.jaas.config=${module} required username="${user}" password="${PASSWORDS[user]}";`
    ].join('\n')
  }

  /** Kills the next broker, restarts it when its partitions have failed over, and waits until it has caught up. */
  async crashBroker(): Promise<void> {
    const { brokers } = this.#options
    const id = this.#nextVictim++ % brokers.length
    report(`killing broker ${id} of ${this.name}`)
    await brokers[id]?.kill()
    await retry(async () => {
      const { topics } = await this.client.metadata(null)
      const isLeader = topics.some(({ partitions }) => partitions.some(({ leaderId }) => leaderId === id))
      assert.ok(!isLeader, `broker ${id} of ${this.name} is still a leader`)
    })
    await brokers[id]?.start()
    await this.untilHealthy()
    report(`broker ${id} of ${this.name} has recovered`)
  }

  /** Java does not retry a LeaveGroup request. If the coordinator has just moved, a session must time out first. */
  untilEmpty(...groupIds: readonly string[]): Promise<void> {
    return retry(async () => {
      const groups = await listGroups(this.client)
      for (const id of groupIds) assert.equal(groups.find(({ groupId }) => groupId === id)?.state, 'Empty', id)
    })
  }

  untilHealthy(): Promise<void> {
    return retry(async () => {
      const { brokers, topics } = await this.client.metadata(null)
      assert.equal(brokers.length, this.#options.brokers.length, `a broker of ${this.name} is down`)
      for (const { name, partitions } of topics) {
        const isInSync = partitions.every(({ isrNodes, replicaNodes }) => isrNodes.length === replicaNodes.length)
        assert.ok(isInSync, `topic ${name} of ${this.name} is under-replicated`)
      }
    })
  }
}

/** Uses nine ports. A StreamBus broker stands in for the schema registry. */
export async function startKafka(environment: Environment, port: number): Promise<Cluster> {
  const { release, serverJava: java, directory, cleanup } = environment
  const ca = issue('Kafka CA', null)
  const { key, certificate } = issue('kafka', ca)
  const caFile = path.join(directory, 'ca.pem')
  fs.writeFileSync(caFile, ca.certificate)
  // The topics inherit this retention, and StreamBus's default would delete their old records.
  const settings = {
    ...securityOf(release),
    'log.retention.ms': '-1',
    'ssl.keystore.type': 'PEM',
    // Kafka 2.8 reads a key from a file only if it is encrypted.
    'ssl.keystore.key': key.replaceAll('\n', ' '),
    'ssl.keystore.certificate.chain': certificate.replaceAll('\n', ' ')
  }
  const brokers = KAFKA_IDS.map(
    id => new Kafka({ release, java, directory, id, port, administrator: ADMINISTRATOR, settings })
  )
  if (release.hasZooKeeper) {
    const options = { name: 'ZooKeeper', cleanup, env: process.env, onOutput: () => {} }
    new Program(zooKeeperCommand({ java, directory, port }), options).checkRunning()
  }
  await Promise.all(brokers.map(broker => broker.format()))
  for (const broker of brokers) {
    broker.start()
    cleanup.add('Kafka', () => broker.kill())
  }
  if (release.hasZooKeeper) {
    const user = { name: 'admin', mechanisms: ALL_MECHANISMS, password: PASSWORDS.admin }
    const plaintext = { bootstrap: `127.0.0.1:${port + 3}`, clientId: 'setup' }
    await retry(() => withClient(plaintext, client => alterUser(viaController(client), user)))
  }
  const registry = await startBroker({ memory: true })
  cleanup.add('registry', () => registry.stop())
  const bootstrap = KAFKA_IDS.map(id => `127.0.0.1:${port + id}`).join()
  return new Cluster(environment, { name: 'kafka', bootstrap, registry: registry.adminUrl, caFile, brokers })
}

/** Uses two ports for each broker. `startCluster` cannot authenticate. */
export async function startStreamBus(environment: Environment, port: number, size: number): Promise<Cluster> {
  const { directory, cleanup } = environment
  const users = path.join(directory, 'users')
  fs.writeFileSync(users, ADMINISTRATOR)
  fs.mkdirSync(path.join(directory, 'credentials'))
  const local = (offset: number): string => `127.0.0.1:${port + offset}`
  const brokers: SpawnedBroker[] = []
  for (let id = 0; id < size; id++) {
    const config = {
      ...securityOf(environment.release),
      ...(id === 0 ? {} : { 'cluster.join': local(size) }),
      'node.id': id,
      listeners: `SASL_PLAINTEXT://${local(id)}`,
      'cluster.listener': local(size + id),
      'scram.users.file': users,
      'mirror.credentials.dir': path.join(directory, 'credentials'),
      'group.initial.rebalance.delay.ms': 0,
      'log.retention.check.interval.ms': 1000
    }
    const broker = await SpawnedBroker.start({ config, dataDir: path.join(directory, `broker-${id}`) })
    cleanup.add('StreamBus', async () => {
      await broker.kill()
      fs.writeFileSync(path.join(directory, `broker-${id}.log`), broker.output)
    })
    brokers.push(broker)
  }
  const bootstrap = brokers.map((_, id) => local(id)).join()
  const registry = brokers[0]?.adminUrl ?? ''
  return new Cluster(environment, { name: 'streambus', bootstrap, registry, caFile: null, brokers })
}
