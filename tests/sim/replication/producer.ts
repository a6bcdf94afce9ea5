// A client that writes with acks=all and idempotence, and repeats each batch until it is acknowledged.
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { AppendRefused } from '@streambus/storage-log'
import type { Random } from '../random.ts'
import type { Timeline } from '../timeline.ts'
import { type SimNode, TOPIC } from './sim-node.ts'

const API_VERSION = 12
const TIMEOUT_MS = 1_500

export interface Acked {
  readonly partition: number
  readonly baseOffset: number
  readonly values: readonly string[]
}

export interface ProducerOptions {
  readonly id: number
  readonly partition: number
  readonly timeline: Timeline
  readonly random: Random
  readonly nodes: readonly SimNode[]
  readonly delayMsMax: number
  readonly pauseMsMax: number
  /** Whom the controller has as leader. Clients ask when something went wrong, and stay with that until then. */
  readonly leader: () => number
  readonly onAcked: (acked: Acked) => void
}

export class Producer {
  readonly #options: ProducerOptions
  #sequence = 0
  #attempt = 0
  #leader = -1
  isStopped = false
  /** Nothing is on its way. */
  isIdle = true
  ackedCount = 0

  constructor(options: ProducerOptions) {
    this.#options = options
    this.#next()
  }

  #next(): void {
    const { timeline, random, pauseMsMax, id } = this.#options
    this.isIdle = true
    timeline.after(random.between(0, pauseMsMax), () => {
      if (this.isStopped) return
      this.isIdle = false
      const count = random.between(1, 3)
      const values = Array.from({ length: count }, (_, i) => `p${id}-${this.#sequence + i}`)
      this.#send(values)
    })
  }

  #send(values: readonly string[]): void {
    const { timeline, random, nodes, delayMsMax, leader, partition, onAcked } = this.#options
    const attempt = ++this.#attempt
    const later = (run: () => void): void => void timeline.after(random.between(0, delayMsMax), run)
    const answered = (baseOffset: number | null): void =>
      later(() => {
        if (attempt !== this.#attempt) return
        if (baseOffset === null) {
          this.#leader = -1
          const next = ++this.#attempt
          timeline.after(random.between(5, 50), () => {
            if (next === this.#attempt) this.#send(values)
          })
          return
        }
        this.#attempt++
        this.#sequence += values.length
        this.ackedCount++
        onAcked({ partition, baseOffset, values })
        this.#next()
      })
    timeline.after(TIMEOUT_MS, () => {
      if (attempt !== this.#attempt) return
      this.#leader = -1
      this.#send(values)
    })
    if (this.#leader < 0) this.#leader = leader()
    const node = nodes.find(({ id }) => id === this.#leader)
    const baseSequence = this.#sequence
    // It may arrive long after the next attempt.
    later(() => {
      const running = node?.running
      if (running == null) return answered(null)
      running.life.turn(() => produce(running, { ...this.#options, values, baseSequence }, answered))
    })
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
