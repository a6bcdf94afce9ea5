// The scenario: loads a cluster, follows the guide while the application runs, and checks the result.
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { commitOffsets, createClient, LATEST, listOffsets, TransactionalProducer } from '@streambus/client'
import { deleteRecordsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../tools/wait.ts'
import type { Application } from './application.ts'
import { checkGroups, checkRecords } from './checks.ts'
import type { Shell } from './guide.ts'

export const PASSWORD = 'migration-test-password'
const WAIT_MS_MAX = 150_000
const YEAR_MS = 365 * 86_400_000
const SEEDED_RECORDS = 3000
const TRIMMED_RECORDS = 1200

const RESOURCES = `topics:
  orders: { partitions: 3 }
  payments: { partitions: 2 }
  profiles: { partitions: 1, config: { cleanup.policy: compact, segment.ms: 2000, min.cleanable.dirty.ratio: 0.01 } }
  history: { partitions: 1, config: { segment.ms: 1000 } }
  trimmed: { partitions: 1 }
users:
  app: { password: { env: APP_PASSWORD } }
`
const ACCESS = `streambus acl add app read write describe --topic '*'
streambus acl add app read --group fast --group slow
streambus acl add app write --transactional-id pay --prefix
streambus acl add intern read --topic payments --deny
streambus quota set --user app --produce 10MB --fetch 20MB`

interface Side {
  readonly name: string
  readonly registry: string
  /** The number of brokers. */
  readonly size: number
  readonly client: ClusterClient
}

interface Parts {
  readonly directory: string
  readonly shell: Shell
  readonly application: Application
}

export class Migration {
  readonly #parts: Parts
  readonly #clients: ClusterClient[] = []
  readonly #schemas = new Map<number, unknown>()
  #mirrorMaker: ChildProcess | null = null

  constructor(parts: Parts) {
    this.#parts = parts
    parts.shell.environment['APP_PASSWORD'] = PASSWORD
  }

  /** Writes the client properties of a cluster's users. */
  side({ bootstrap, ...side }: Omit<Side, 'client'> & { readonly bootstrap: string }): Side {
    for (const user of ['admin', 'app']) {
      const module = 'org.apache.kafka.common.security.scram.ScramLoginModule'
      const lines = [
        `bootstrap.servers=${bootstrap}`,
        'security.protocol=SASL_PLAINTEXT',
        'sasl.mechanism=SCRAM-SHA-256',
        `sasl.jaas.config=${module} required username="${user}" password="${PASSWORD}";`
      ]
      fs.writeFileSync(this.#at(user === 'admin' ? `${side.name}.properties` : `${side.name}-app`), lines.join('\n'))
    }
    const login = { mechanism: 'SCRAM-SHA-256', username: 'admin', password: PASSWORD } as const
    const client = createClient({ bootstrap, clientId: 'ledger', security: { tls: null, login } })
    this.#clients.push(client)
    return { ...side, client }
  }

  /** Creates the resources and the old records, and starts the application. `restart` raises the leader epochs. */
  async load(side: Side, restart: () => Promise<void>): Promise<void> {
    const { application } = this.#parts
    const { client } = side
    await eventually(async () => void (await client.metadata([])), WAIT_MS_MAX)
    fs.writeFileSync(this.#at('resources.yaml'), RESOURCES)
    await this.#cli(side, `streambus apply -f resources.yaml --schema-registry none\n${ACCESS}`)
    const producer = await TransactionalProducer.open(client, 'seed')
    for (const topic of ['history', 'trimmed']) {
      const ids = Array.from({ length: SEEDED_RECORDS }, (_, index) => `${topic}:${index}`)
      const records = ids.map((id, index) => ({ value: Buffer.from(id), timestamp: Date.now() - YEAR_MS + index }))
      await producer.send(topic, 0, records)
      for (const id of ids.slice(topic === 'trimmed' ? TRIMMED_RECORDS : 0)) application.sent.add(id)
    }
    await producer.commit()
    const topics = [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: TRIMMED_RECORDS }] }]
    await (await client.leader('trimmed', 0)).connection.send(deleteRecordsApi, { topics, timeoutMs: 30_000 })
    await restart()
    await eventually(() => this.#checkEpoch(side), WAIT_MS_MAX)
    for (const subject of ['deleted-value', 'orders-value', 'payments-value']) await this.#register(side, subject)
    // A gap in the ids, which a plain registration would close.
    for (const query of ['', '?permanent=true']) {
      await fetch(`${side.registry}/subjects/deleted-value${query}`, { method: 'DELETE' })
    }
    this.#schemas.delete(1)
    await this.#startApplication(side)
  }

  /** Steps 2 to 6 of the guide. `disturb` runs during the mirroring. */
  async move(source: Side, target: Side, disturb?: () => Promise<void>): Promise<void> {
    const { shell, application } = this.#parts
    console.log(`\n===== ${source.name} to ${target.name}`)
    this.#setDirection(source, target)
    await this.#step('2.')
    await assert.rejects(shell.run(shell.commandsOf('4.')), /the target lacks the record/)
    // With a trap, the shell exits only after MirrorMaker.
    this.#mirrorMaker = shell.start(`trap exit TERM\n${shell.commandsOf('3.')}`, `mirror-to-${target.name}.log`)
    await eventually(async () => {
      await setTimeout(1000)
      const ends = await listOffsets(target.client, 'orders', { partitions: [0], timestampMs: LATEST })
      assert.ok((ends.get(0) ?? 0) > 0, 'MirrorMaker has copied nothing')
    }, WAIT_MS_MAX)
    await disturb?.()
    await this.#repeat('4.')
    // A group that ran on the target too early.
    await commitOffsets(target.client, 'slow', [{ topic: 'orders', partition: 0, offset: 1_000_000 }])
    await application.command('stop')
    assert.ok(new Set(application.read.slow).size < application.sent.size, 'the slow group does not lag')
    await assert.rejects(shell.run(shell.commandsOf('5.')), /group slow has offsets on the target that skip/)
    await this.#cli(target, 'streambus group delete slow --yes')
    await this.#repeat('5.')
    await this.#stopMirrorMaker('SIGTERM')
    await this.#step('6.')
    const duplicates = await checkRecords(target.client, application)
    console.log(`${target.name} has all ${application.sent.size} records, and ${duplicates} duplicates`)
    await this.#checkResources(source, target)
    await this.#register(target, `${target.name}-value`)
    await this.#startApplication(target)
  }

  /** Moves to a cluster that still has the old topics, then lets the groups read to the end. */
  async moveBack(source: Side, target: Side): Promise<void> {
    const { application } = this.#parts
    await this.#step('Going back')
    await this.move(source, target)
    await application.command('stop')
    await application.command('drain')
    await checkRecords(target.client, application)
    console.log(`no group skipped any of ${application.sent.size} records; rereads:`, checkGroups(application))
  }

  async close(): Promise<void> {
    await this.#stopMirrorMaker('SIGKILL')
    for (const client of this.#clients) await client.destroy()
  }

  #setDirection(source: Side, target: Side): void {
    Object.assign(this.#parts.shell.environment, {
      SOURCE: `${source.name}.properties`,
      TARGET: `${target.name}.properties`,
      SOURCE_REGISTRY: source.registry,
      TARGET_REGISTRY: target.registry,
      REPLICAS: String(target.size)
    })
  }

  async #step(heading: string): Promise<void> {
    const { shell } = this.#parts
    console.log(`--- ${heading}\n${await shell.run(shell.commandsOf(heading))}`)
  }

  #repeat(heading: string): Promise<void> {
    return eventually(() => setTimeout(2000).then(() => this.#step(heading)), WAIT_MS_MAX)
  }

  #cli({ name }: Side, script: string): Promise<string> {
    return this.#parts.shell.run(`export STREAMBUS_COMMAND_CONFIG=${name}.properties\n${script}`)
  }

  async #startApplication({ name }: Side): Promise<void> {
    const { application } = this.#parts
    const { fast, slow } = application.read
    const before = [fast.length, slow.length, application.sent.size] as const
    await application.command(`start ${this.#at(`${name}-app`)}`)
    const isRunning = (): boolean =>
      fast.length > before[0] && slow.length > before[1] && application.sent.size > before[2] + 500
    await application.until(isRunning, `the application runs on ${name}`)
  }

  async #stopMirrorMaker(signal: NodeJS.Signals): Promise<void> {
    const child = this.#mirrorMaker
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
    process.kill(-child.pid, signal)
    await once(child, 'exit')
  }

  async #checkEpoch({ client }: Side): Promise<void> {
    const [topic] = (await client.metadata(['orders'])).topics
    assert.ok(topic?.partitions.some(({ leaderId, leaderEpoch }) => leaderId >= 0 && leaderEpoch > 0))
  }

  async #register({ registry }: Side, subject: string): Promise<void> {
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

  async #checkResources(source: Side, target: Side): Promise<void> {
    await this.#checkEpoch(source)
    const list = 'streambus acl list | sort; streambus quota list'
    assert.equal(await this.#cli(target, list), await this.#cli(source, list))
    for (const [id, schema] of this.#schemas) {
      assert.deepEqual(await (await fetch(`${target.registry}/schemas/ids/${id}/schema`)).json(), schema)
    }
  }

  #at(name: string): string {
    return path.join(this.#parts.directory, name)
  }
}
