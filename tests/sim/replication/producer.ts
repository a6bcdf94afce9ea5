// Runs the produce workload directly against the leader's partition, without the Produce handler.
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import type { SimNetwork } from '../kit/network.ts'
import { ProducerWorkload, type WorkloadOptions } from '../kit/workload.ts'
import { type SimNode, TOPIC } from './sim-node.ts'

const API_VERSION = 12
const TIMEOUT_MS = 1_500

export interface ProducerOptions extends WorkloadOptions {
  readonly network: SimNetwork
  readonly nodes: readonly SimNode[]
  /** The leader according to the controller. The producer caches it until an attempt fails. */
  readonly leader: () => number
}

export class Producer extends ProducerWorkload {
  readonly #options: ProducerOptions
  #leader = -1
  /** Stopped, with all batches acknowledged. */
  isFinished = false

  constructor(options: ProducerOptions) {
    super(options)
    this.#options = options
    void this.run().then(() => (this.isFinished = true))
  }

  protected prepare(values: readonly string[], baseSequence: number): () => Promise<number> {
    const { network, nodes, leader } = this.#options
    return () =>
      new Promise((resolve, reject) => {
        if (this.#leader < 0) this.#leader = leader()
        const node = nodes.find(({ id }) => id === this.#leader)
        network.request<number>({
          timeoutMs: TIMEOUT_MS,
          serve: respond => {
            const running = node?.running
            if (running == null) return respond(null)
            running.life.turn(() => produce(running, { ...this.#options, values, baseSequence }, respond))
          },
          done: baseOffset => (baseOffset === null ? reject(new Error('not acknowledged')) : resolve(baseOffset))
        })
      })
  }

  protected forgetLeader(): void {
    this.#leader = -1
  }
}

interface Batch {
  readonly id: number
  readonly partition: number
  readonly values: readonly string[]
  readonly baseSequence: number
}

/** What the handler of Produce does. Null: the client has to try again. */
function produce(
  { partitions, life }: NonNullable<SimNode['running']>,
  { id, partition, values, baseSequence }: Batch,
  answer: (baseOffset: number | null) => void
): void {
  const leader = partitions.leader(TOPIC, partition)
  if (typeof leader === 'string') return answer(null)
  if (leader.inSyncCount < leader.minInSync) return answer(null)
  const builder = new RecordBatchBuilder()
  const timestamp = life.wallMs()
  for (const value of values) builder.append({ key: null, value: Buffer.from(value), headers: [], timestamp })
  try {
    const batch = builder.build({ producerId: id, producerEpoch: 0, baseSequence })
    const appended = leader.appendFromClient(batch, API_VERSION)
    leader.whenCommitted(appended, TIMEOUT_MS, {
      committed: () => answer(appended.baseOffset),
      failed: () => answer(null)
    })
  } catch (error) {
    // A late copy of a batch that was acknowledged long ago.
    if (!(error instanceof AppendRefused)) throw error
    answer(null)
  }
}
