// The worker processes of a share group: `streambus/queue`, its share consumer alone, and a naive worker.
import { createClient, ShareConsumer } from '@streambus/client'
import { Queue, QueueError } from '@streambus/client/queue'
import { BrokerError, type ClusterClient, WireError } from '@streambus/wire-client'
import type { Recorder } from '../../../../faults/queues/events.ts'
import type { Group } from '../../../../faults/queues/groups.ts'
import { attempt, type WorkerContext, work } from '../../../../faults/queues/handler.ts'
import type { JobData } from '../../../../faults/queues/jobs.ts'
import { Violation } from '../../../kit/violation.ts'
import { RUNTIME } from '../../parts.ts'
import type { ClientProcess, SimCluster } from '../../sim-cluster.ts'
import { addressOf } from '../../world.ts'
import { NaiveWorker } from './naive-worker.ts'

/** The setup retries for 30 s, less its last backoff. */
const RETRY_MS = 28_000

export class Worker {
  readonly process: ClientProcess
  readonly #cluster: SimCluster
  readonly #context: WorkerContext
  readonly #consumer: { close(): Promise<void> }

  constructor(process: ClientProcess, group: Group, record: Recorder) {
    const { cluster } = process
    this.process = process
    this.#cluster = cluster
    this.#context = { ...this.process, group, record }
    const { random, name } = this.process
    const capacity = random.pick([1, 4, 20])
    // Only `streambus/queue` observes a rate limit.
    const kind = group.rateLimit === null ? random.pick(['queue', 'queue', 'consumer', 'naive', 'naive']) : 'queue'
    cluster.trace.add(`${name} is a ${kind} worker of ${group.id}, with capacity ${capacity}`)
    if (kind === 'queue') this.#consumer = this.#startQueue(capacity)
    else if (kind === 'consumer') this.#consumer = this.#startConsumer(capacity)
    else this.#consumer = new NaiveWorker(this.process, group, job => attempt(this.#context, job, dataOf(job.value)))
  }

  async stop(): Promise<void> {
    await this.#consumer.close()
    this.process.end('kill')
  }

  #startQueue(concurrency: number): Queue<JobData> {
    const queue = queueOf(this.#cluster, this.process, this.#context.group)
    const run = async (): Promise<void> => {
      const startMs = this.#cluster.nowMs
      try {
        await queue.ready()
        const worker = work(queue, this.#context, concurrency)
        await worker.ready()
        return worker.closed
      } catch (error) {
        if (!(error instanceof QueueError)) throw error
        // A queue or a worker fails if the cluster is unavailable at its start. A supervisor would restart the process.
        const isOutage = error.cause instanceof BrokerError && error.cause.retriable
        if (error.code === 'CONNECTION_FAILED' || (isOutage && this.#cluster.nowMs - startMs >= RETRY_MS)) return run()
        if (error.code !== 'CLOSED') throw error
      }
    }
    run().catch(this.#onFatal)
    return queue
  }

  #startConsumer(capacity: number): ShareConsumer {
    const { random, group } = this.#context
    return new ShareConsumer({
      cluster: clientOf(this.process, this.#cluster.ids),
      prng: random,
      groupId: group.id,
      topic: group.topic.name,
      capacity: () => capacity,
      onDelivery: job => {
        if (job.canGiveBack && random.chance(0.05)) void job.acknowledge('unstarted')
        else void attempt(this.#context, job, dataOf(job.value)).then(outcome => job.acknowledge(outcome))
      },
      onFatal: this.#onFatal
    })
  }

  readonly #onFatal = (error: unknown): void =>
    this.#cluster.loop.fail(new Violation('WORKER_EXIT', String((error as Error).stack)))
}

function dataOf(value: string | Buffer | null): JobData {
  return JSON.parse(String(value)) as JobData
}

/** A `streambus/queue` on the clock and network of a simulated process. */
export function queueOf(
  { ids, trace }: SimCluster,
  process: ClientProcess,
  { id, topic }: { readonly id: string; readonly topic: { readonly name: string } }
): Queue<JobData> {
  const options = {
    bootstrap: ids.map(nodeId => addressOf(nodeId)),
    group: id,
    sasl: process.login ?? undefined,
    onError: (error: Error) => trace.add(`${process.name}: ${error.message}`),
    [RUNTIME]: { clock: process.clock, prng: process.random, dial: dialOf(process) }
  }
  return new Queue(topic.name, options)
}

/** A client with the default timeouts. */
export function clientOf(process: ClientProcess, ids: readonly number[]): ClusterClient {
  const { name: clientId, clock, login } = process
  const bootstrap = ids.map(id => addressOf(id)).join()
  return createClient({ bootstrap, clientId, clock, security: { tls: null, login }, dial: dialOf(process) })
}

/** Connections fail with WireError, as real ones do. */
export function dialOf({ dial }: ClientProcess): ClientProcess['dial'] {
  return address =>
    dial(address).catch((error: Error) => Promise.reject(new WireError('refused', address, error.message)))
}
