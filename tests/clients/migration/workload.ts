// What is migrated: topics, old records, ACLs, quotas, schemas, the Java clients, Kafka Streams and Kafka Connect.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { TransactionalProducer } from '@streambus/client'
import { deleteRecordsApi } from '@streambus/protocol'
import { Program } from '../../support/program.ts'
import { Application, ROLES } from './application.ts'
import { checkCounts, checkGroups, checkRecords, recordsOf } from './checks.ts'
import { type Cluster, type Environment, PASSWORDS } from './clusters.ts'
import { Connect } from './connect.ts'
import { report, retry, Shell } from './guide.ts'

const YEAR_MS = 365 * 86_400_000
const SEEDED_RECORDS = 3000
const TRIMMED_RECORDS = 1200

const RESOURCES = `topics:
  orders: { partitions: 3 }
  payments: { partitions: 2 }
  profiles: { partitions: 1, config: { cleanup.policy: compact, segment.ms: 2000, min.cleanable.dirty.ratio: 0.01 } }
  history: { partitions: 1, config: { segment.ms: 1000 } }
  trimmed: { partitions: 1 }
  clicks: { partitions: 5 }
  lines: { partitions: 2 }
  counts: { partitions: 2 }
  files: { partitions: 1 }
users:
  app: { password: { env: APP_PASSWORD } }
quotas:
  - { user: app, limits: { producer_byte_rate: 10MB, consumer_byte_rate: 20MB } }
acls:
  - { principal: intern, topic: payments, deny: read }
  - { principal: app, topic: payments, allow: [read, write] }
  - { principal: app, group: slow, allow: read }
`
/** What the applications also need unless the clusters have `allow.everyone.if.no.acl.found=true`. */
const MORE_ACLS = `  - { principal: app, topic: '*', allow: [read, write, describe] }
  - { principal: app, topic: [counts-, files], prefix: true, allow: all }
  - { principal: app, group: [fast, counts, files-workers], allow: read }
  - { principal: app, transactionalId: [pay, counts-, files-, connect-], prefix: true, allow: write }
`
/** The changelog is compacted, and the repartition topic purged, during the test. */
const STREAMS_SETTINGS = `
commit.interval.ms=500
transaction.timeout.ms=15000
repartition.purge.interval.ms=5000
topic.segment.ms=5000
topic.min.cleanable.dirty.ratio=0.01
`

export class Workload {
  readonly shell: Shell
  readonly application: Application
  readonly connect: Connect
  readonly environment: Environment
  readonly #schemas = new Map<number, unknown>()
  #streams: Program | null = null

  constructor(environment: Environment) {
    const { directory, java, cleanup } = environment
    this.environment = environment
    this.shell = new Shell(directory, java)
    this.shell.environment['APP_PASSWORD'] = PASSWORDS.app
    this.application = new Application(environment)
    this.connect = new Connect(environment)
    cleanup.add('application', () => this.application.kill())
  }

  /** Creates the resources and the old records, and starts the clients. */
  async load(cluster: Cluster): Promise<void> {
    const { client, registry } = cluster
    const resources = RESOURCES + (this.environment.release.isOpen ? '' : MORE_ACLS)
    await this.cli(cluster, `streambus apply -f - --schema-registry none <<'YAML'\n${resources}YAML`)
    const producer = await TransactionalProducer.open(client, 'seed')
    for (const topic of ['history', 'trimmed']) {
      const ids = Array.from({ length: SEEDED_RECORDS }, (_, index) => `${topic}:${index}`)
      const records = ids.map((id, index) => ({ value: Buffer.from(id), timestamp: Date.now() - YEAR_MS + index }))
      await producer.send(topic, 0, records)
      for (const id of ids.slice(topic === 'trimmed' ? TRIMMED_RECORDS : 0)) this.application.sent.add(id)
    }
    await producer.commit()
    const topics = [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: TRIMMED_RECORDS }] }]
    await (await client.leader('trimmed', 0)).connection.send(deleteRecordsApi, { topics, timeoutMs: 30_000 })
    for (const subject of ['deleted-value', 'orders-value', 'payments-value']) await this.register(cluster, subject)
    // A gap in the ids, which a plain registration would close.
    for (const query of ['', '?permanent=true']) {
      await fetch(`${registry}/subjects/deleted-value${query}`, { method: 'DELETE' })
    }
    this.#schemas.delete(1)
    await this.start(cluster)
  }

  async start(cluster: Cluster): Promise<void> {
    await this.application.start(cluster, ROLES)
    await Promise.all([this.application.untilProgress(ROLES), this.startStreams(cluster)])
    report(`all clients run on ${cluster.name}`)
  }

  /** Stops all clients, after Kafka Streams has counted all its input. */
  async stop(cluster: Cluster): Promise<void> {
    await this.application.stop(cluster, ROLES)
    await cluster.untilEmpty('fast', 'slow')
    await retry(() => checkCounts(cluster.client, this.application))
    await this.killStreams()
    report(`the counts of ${this.application.words.size} words are exact on ${cluster.name}`)
  }

  /** Stops all clients, and lets the groups read to the end. */
  async finish(cluster: Cluster): Promise<void> {
    const { application } = this
    await this.stop(cluster)
    await application.drain(cluster)
    await checkRecords(cluster.client, application)
    const rereads = JSON.stringify(checkGroups(application))
    report(`no group skipped any of ${application.sent.size} records; rereads: ${rereads}`)
  }

  /** Starts without local state, which the application restores from its changelog. Waits for its first result. */
  async startStreams(cluster: Cluster): Promise<void> {
    const { java, directory, cleanup } = this.environment
    const state = fs.mkdtempSync(path.join(directory, 'streams-'))
    fs.writeFileSync(`${state}.properties`, cluster.settingsOf('app') + STREAMS_SETTINGS)
    const resultCount = async (): Promise<number> => (await recordsOf(cluster.client, 'counts')).length
    const before = await resultCount()
    const source = path.join(import.meta.dirname, '../exactly-once/clients/WordCount.java')
    const args = [cluster.bootstrap, 'lines', 'counts', state, `${state}.properties`]
    const onOutput = (text: string): void => fs.appendFileSync(path.join(directory, 'streams.log'), text)
    this.#streams = new Program(['java', ...java, source, ...args], {
      name: 'Kafka Streams',
      cleanup,
      env: process.env,
      onOutput
    })
    await retry(async () => assert.ok((await resultCount()) > before, 'Kafka Streams has no result; see streams.log'))
  }

  async killStreams(): Promise<void> {
    this.#streams?.checkRunning()
    await this.#streams?.kill()
  }

  /** Runs `streambus` commands as the cluster's super user. */
  cli({ name }: Cluster, script: string): Promise<string> {
    return this.shell.run(`export STREAMBUS_COMMAND_CONFIG=${name}.properties\n${script}`)
  }

  async register({ registry }: Cluster, subject: string): Promise<void> {
    const schema = { type: 'enum', name: subject.replace('-', '_'), symbols: ['A'] }
    const response = await fetch(`${registry}/subjects/${subject}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: JSON.stringify(schema) })
    })
    const { id } = (await response.json()) as { id: number }
    assert.ok(response.ok && !this.#schemas.has(id), `${subject} got no new schema id`)
    this.#schemas.set(id, schema)
  }

  /** Compares quotas, schemas, and the ACLs except those of the cluster resource, which a mirror does not copy. */
  async checkResources(source: Cluster, target: Cluster): Promise<void> {
    const list = "streambus acl list | grep -vi cluster | tr -s ' ' | sort; streambus quota list"
    assert.equal(await this.cli(target, list), await this.cli(source, list))
    for (const [id, schema] of this.#schemas) {
      assert.deepEqual(await (await fetch(`${target.registry}/schemas/ids/${id}/schema`)).json(), schema)
    }
  }
}
