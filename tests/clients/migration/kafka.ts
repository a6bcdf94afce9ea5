// One broker of a three-broker Apache Kafka cluster with TLS, SCRAM and ACLs.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { reapOnExit } from '@streambus/testkit/reaper'
import { runOk } from '../compat/run.ts'

export const KAFKA_IDS: readonly number[] = [0, 1, 2]

export interface KafkaOptions {
  readonly java: readonly string[]
  readonly directory: string
  readonly id: number
  /** The first of the cluster's nine ports. A broker's client listener has `port + id`. */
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
    this.#properties = path.join(options.directory, `kafka-${options.id}.properties`)
  }

  async format(): Promise<void> {
    const { java, directory, id, port, administrator, settings } = this.#options
    const all = {
      ...settings,
      'process.roles': 'broker,controller',
      'node.id': id,
      listeners: ['SASL_SSL', 'INTERNAL', 'CONTROLLER'].map((name, i) => `${name}://127.0.0.1:${port + 3 * i + id}`),
      'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config':
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
      'super.users': 'User:admin;User:ANONYMOUS',
      'inter.broker.listener.name': 'INTERNAL',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': KAFKA_IDS.map(voter => `${voter}@127.0.0.1:${port + 6 + voter}`),
      'log.dirs': path.join(directory, `kafka-${id}`),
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
    const lines = Object.entries(all).map(([name, value]) => `${name}=${String(value)}\n`)
    fs.writeFileSync(this.#properties, lines.join(''))
    const options = ['-t', 'c3RyZWFtYnVzLXRlc3RzMA', '-c', this.#properties, '--add-scram', administrator]
    await runOk('java', [...java, 'kafka.tools.StorageTool', 'format', ...options])
  }

  /** Does not wait until the broker is ready. */
  start(): void {
    const log = fs.openSync(path.join(this.#options.directory, `kafka-${this.#options.id}.log`), 'a')
    this.#child = spawn('java', [...this.#options.java, 'kafka.Kafka', this.#properties], {
      stdio: ['ignore', log, log]
    })
    if (this.#child.pid !== undefined) this.#child.once('exit', reapOnExit(this.#child.pid))
    fs.closeSync(log)
  }

  async kill(): Promise<void> {
    const child = this.#child
    if (child?.kill('SIGKILL') === true) await once(child, 'exit')
  }
}
