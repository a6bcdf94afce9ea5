// Starts the two clusters of the migration test, and kills their brokers.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { ALL_MECHANISMS, alterUser, viaController } from '@streambus/admin'
import { createClient, listGroups, withClient } from '@streambus/client'
import { type ClusterBroker, startBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { startCampaignCluster } from '../../support/cluster.ts'
import { bootstrapOf, startKafka } from '../../support/kafka-cluster.ts'
import { issue } from '../security/pki.ts'
import { report, retry } from './guide.ts'

export interface Release {
  readonly version: string
  readonly hasZooKeeper: boolean
  /** With `allow.everyone.if.no.acl.found=true`, as on Amazon MSK. The applications then have almost no ACLs. */
  readonly isOpen: boolean
  readonly groupProtocol: 'classic' | 'consumer'
}

export const RELEASES: readonly Release[] = [
  { version: '2.8.2', hasZooKeeper: true, isOpen: true, groupProtocol: 'classic' },
  { version: '3.9.1', hasZooKeeper: false, isOpen: false, groupProtocol: 'classic' },
  { version: '4.3.1', hasZooKeeper: false, isOpen: false, groupProtocol: 'consumer' }
]

export const PASSWORDS = { admin: 'admin-test-password', app: 'app-test-password', mirror: 'mirror-test-password' }
const ADMINISTRATOR = `SCRAM-SHA-256=[name=admin,password=${PASSWORDS.admin}]`
const SECURITY = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'super.users': 'User:admin'
}
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule'
const KAFKA_SETTINGS = {
  'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config': `${SCRAM_MODULE} required;`,
  'super.users': 'User:admin;User:ANONYMOUS',
  // The topics inherit this retention, and StreamBus's default would delete their old records.
  'log.retention.ms': -1,
  'default.replication.factor': 3,
  'min.insync.replicas': 2,
  'offsets.topic.num.partitions': 3,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1000,
  'transaction.state.log.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
  // A consumer that stops while its coordinator is down stays a member for this long.
  'group.consumer.session.timeout.ms': 20_000,
  'group.consumer.min.session.timeout.ms': 20_000,
  'log.cleaner.dedupe.buffer.size': 4 << 20,
  'log.cleaner.backoff.ms': 2000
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

type Broker = Pick<ClusterBroker, 'nodeId' | 'kill' | 'start'>

interface ClusterOptions {
  readonly name: string
  readonly bootstrap: string
  readonly registry: string
  /** The CA's PEM file; null without TLS. */
  readonly caFile: string | null
  readonly brokers: readonly Broker[]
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
    const tls = ['security.protocol=SASL_SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${caFile}`]
    return [
      `bootstrap.servers=${this.bootstrap}`,
      ...(caFile === null ? ['security.protocol=SASL_PLAINTEXT'] : tls),
      'sasl.mechanism=SCRAM-SHA-256',
      `sasl.jaas.config=${SCRAM_MODULE} required username="${user}" password="${PASSWORDS[user]}";`
    ].join('\n')
  }

  /** Kills the next broker, restarts it when its partitions have failed over, and waits until it has caught up. */
  async crashBroker(): Promise<void> {
    const { brokers } = this.#options
    const broker = brokers[this.#nextVictim++ % brokers.length] as Broker
    const id = broker.nodeId
    report(`killing broker ${id} of ${this.name}`)
    await broker.kill()
    await retry(async () => {
      const { topics } = await this.client.metadata(null)
      const isLeader = topics.some(({ partitions }) => partitions.some(({ leaderId }) => leaderId === id))
      assert.ok(!isLeader, `broker ${id} of ${this.name} is still a leader`)
    })
    await broker.start()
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

/** A StreamBus broker stands in for the schema registry. */
export async function startSource(environment: Environment): Promise<Cluster> {
  const { release, serverJava, directory, cleanup } = environment
  const { hasZooKeeper } = release
  const ca = issue('Kafka CA', null)
  const { key, certificate } = issue('kafka', ca)
  const caFile = path.join(directory, 'ca.pem')
  fs.writeFileSync(caFile, ca.certificate)
  const brokers = await startKafka({
    java: serverJava,
    directory: path.join(directory, 'kafka'),
    cleanup,
    nodeIds: [0, 1, 2],
    listeners: { SASL_SSL: 'SASL_SSL' },
    scramUsers: [ADMINISTRATOR],
    hasZooKeeper,
    settings: () => ({
      ...securityOf(release),
      ...KAFKA_SETTINGS,
      ...(hasZooKeeper && { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' }),
      'ssl.keystore.type': 'PEM',
      // Kafka 2.8 reads a key from a file only if it is encrypted.
      'ssl.keystore.key': key,
      'ssl.keystore.certificate.chain': certificate
    })
  })
  if (hasZooKeeper) {
    const user = { name: 'admin', mechanisms: ALL_MECHANISMS, password: PASSWORDS.admin }
    const plaintext = { bootstrap: bootstrapOf(brokers), clientId: 'setup' }
    await retry(() => withClient(plaintext, client => alterUser(viaController(client), user)))
  }
  const registry = await startBroker({ memory: true })
  cleanup.add('registry', () => registry.stop())
  const bootstrap = bootstrapOf(brokers, 'SASL_SSL')
  return new Cluster(environment, { name: 'kafka', bootstrap, registry: registry.adminUrl, caFile, brokers })
}

export async function startTarget(environment: Environment, size: number): Promise<Cluster> {
  const { release, directory, cleanup } = environment
  const at = (name: string): string => path.join(directory, name)
  fs.writeFileSync(at('users'), ADMINISTRATOR)
  fs.mkdirSync(at('credentials'))
  const config = {
    ...securityOf(release),
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'scram.users.file': at('users'),
    'mirror.credentials.dir': at('credentials'),
    'log.retention.check.interval.ms': 1000
  }
  const { bootstrap, adminUrl, brokers } = await startCampaignCluster(size, {
    directory: at('brokers'),
    cleanup,
    config
  })
  return new Cluster(environment, { name: 'streambus', bootstrap, registry: adminUrl, caFile: null, brokers })
}
