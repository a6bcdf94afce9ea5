// One Apache Kafka broker with SCRAM and ACLs.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { runOk } from '../compat/run.ts'

export interface KafkaOptions {
  readonly java: readonly string[]
  readonly directory: string
  /** The client listener. The next two ports are used too. */
  readonly port: number
  /** In the format of `kafka-storage --add-scram`. */
  readonly administrator: string
  readonly settings: Readonly<Record<string, string>>
}

export class Kafka {
  readonly #options: KafkaOptions
  readonly #properties: string
  #child: ChildProcess | null = null

  constructor(options: KafkaOptions) {
    this.#options = options
    this.#properties = path.join(options.directory, 'server.properties')
  }

  async format(): Promise<void> {
    const { java, directory, port, administrator, settings } = this.#options
    const all = {
      ...settings,
      'process.roles': 'broker,controller',
      'node.id': 1,
      listeners: ['SASL_PLAINTEXT', 'INTERNAL', 'CONTROLLER'].map((name, i) => `${name}://127.0.0.1:${port + i}`),
      'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config':
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
      'super.users': 'User:admin;User:ANONYMOUS',
      'inter.broker.listener.name': 'INTERNAL',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `1@127.0.0.1:${port + 2}`,
      'log.dirs': path.join(directory, 'kafka'),
      'offsets.topic.replication.factor': 1,
      'offsets.topic.num.partitions': 3,
      'transaction.state.log.replication.factor': 1,
      'transaction.state.log.min.isr': 1,
      'transaction.state.log.num.partitions': 3,
      'group.initial.rebalance.delay.ms': 0,
      'log.cleaner.dedupe.buffer.size': 4 << 20,
      'log.cleaner.backoff.ms': 2000
    }
    const lines = Object.entries(all).map(([name, value]) => `${name}=${String(value)}\n`)
    fs.writeFileSync(this.#properties, lines.join(''))
    const options = ['-t', 'c3RyZWFtYnVzLXRlc3RzMA', '-c', this.#properties, '--add-scram', administrator]
    await runOk('java', [...java, 'kafka.tools.StorageTool', 'format', ...options])
  }

  /** Does not wait until the broker is ready. */
  start(): void {
    const log = fs.openSync(path.join(this.#options.directory, 'kafka.log'), 'a')
    this.#child = spawn('java', [...this.#options.java, 'kafka.Kafka', this.#properties], {
      stdio: ['ignore', log, log]
    })
    fs.closeSync(log)
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child
    if (child?.kill(signal) === true) await once(child, 'exit')
  }
}
