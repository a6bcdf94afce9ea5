// The worker processes of a share group: the product's share consumer, and a naive one.
import { createClient, ShareConsumer } from '@streambus/client'
import { type ClusterClient, sleep, WireError } from '@streambus/wire-client'
import type { Position, QueueEvent } from '../../../queues/events.ts'
import type { Group } from '../../../queues/groups.ts'
import { durationMsOf, type JobData, outcomeOf } from '../../../queues/jobs.ts'
import { Violation } from '../../kit/violation.ts'
import { addressOf } from '../machine.ts'
import type { ClientProcess, SimCluster } from '../sim-cluster.ts'
import { NaiveWorker } from './naive-worker.ts'

export class Worker {
  readonly process: ClientProcess
  readonly #group: Group
  readonly #record: (event: QueueEvent) => void
  readonly #consumer: Pick<ShareConsumer, 'close' | 'memberId'>

  constructor(cluster: SimCluster, group: Group, record: (event: QueueEvent) => void) {
    this.process = cluster.session()
    this.#group = group
    this.#record = record
    const { random } = this.process
    const capacity = random.pick([1, 4, 20])
    const isNaive = random.chance(0.4)
    this.#consumer = isNaive
      ? new NaiveWorker(this.process, group, job => this.#handle(job, job.value))
      : new ShareConsumer({
          cluster: clientOf(this.process, cluster.ids),
          prng: random,
          groupId: group.id,
          topic: group.topic.name,
          capacity: () => capacity,
          onDelivery: job => {
            if (job.canGiveBack && random.chance(0.05)) void job.acknowledge('unstarted')
            else void this.#handle(job, String(job.value)).then(outcome => job.acknowledge(outcome))
          },
          onFatal: error => cluster.loop.fail(new Violation('WORKER_EXIT', String((error as Error).stack)))
        })
    const kind = isNaive ? 'a naive worker' : `a worker with capacity ${capacity}`
    cluster.trace.add(`${this.process.name} is ${kind} of ${group.id}: ${this.#consumer.memberId}`)
  }

  async stop(): Promise<void> {
    await this.#consumer.close()
    this.process.end('kill')
  }

  async #handle({ partition, offset }: Position, value: string): Promise<ReturnType<typeof outcomeOf>> {
    const { clock, random } = this.process
    const { id: groupId, hasDeadLetters } = this.#group
    const data = JSON.parse(value) as JobData
    await sleep(clock, durationMsOf(data, this.#group, random))
    const outcome = outcomeOf(data, hasDeadLetters, random)
    if (outcome === 'accept') this.#record({ kind: 'handled', groupId, partition, offset, atMs: clock.wallMs() })
    return outcome
  }
}

/** A client with the default timeouts, whose connections fail with WireError as real ones do. */
export function clientOf({ name, clock, dial }: ClientProcess, ids: readonly number[]): ClusterClient {
  return createClient({
    bootstrap: ids.map(addressOf).join(),
    clientId: name,
    clock,
    dial: address =>
      dial(address).catch((error: Error) => Promise.reject(new WireError('refused', address, error.message)))
  })
}
