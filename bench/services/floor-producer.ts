// Sends the floor's records to one leader, under the limits of an idempotent librdkafka producer with default settings.
import type { Clock, Timer } from '@streambus/base'
import { LENGTH_BYTES } from './floor-frames.ts'

/** `linger.ms`, measured from the oldest unsent record of each partition. */
const LINGER_MS = 5
/** `batch.size`. */
const BATCH_BYTES_MAX = 1_000_000
/** `max.in.flight`, for each broker. */
const REQUESTS_IN_FLIGHT_MAX = 5
/** `queue.buffering.backpressure.threshold`: the requests that are built while they cannot be sent yet. */
const UNSENT_REQUESTS_MAX = 1
/** A partition with this many unacknowledged records gets no request. librdkafka counts records here, not requests. */
const PARTITION_RECORDS_MAX = 5

interface Partition {
  readonly queue: { readonly record: Buffer; readonly appendedMs: number }[]
  queuedBytes: number
  unacknowledgedRecords: number
}

interface Request {
  readonly partition: Partition
  readonly recordCount: number
  readonly frame: Buffer
  /** The length of the connection's stream after this request. */
  readonly endBytes: number
}

/** Each request has the batch of one partition, and the partitions are served in turn. */
export class LeaderProducer {
  readonly #write: (frame: Buffer) => void
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>
  readonly #partitions: readonly Partition[]
  readonly #inFlight: Request[] = []
  readonly #unsent: Request[] = []
  #nextPartition = 0
  #builtBytes = 0
  #wakeUp: { readonly dueMs: number; readonly timer: Timer } | null = null

  constructor(partitionCount: number, write: (frame: Buffer) => void, clock: Pick<Clock, 'monotonicMs' | 'after'>) {
    this.#partitions = Array.from({ length: partitionCount }, () => ({
      queue: [],
      queuedBytes: 0,
      unacknowledgedRecords: 0
    }))
    this.#write = write
    this.#clock = clock
  }

  get isIdle(): boolean {
    return this.#inFlight.length === 0 && this.#partitions.every(({ queue }) => queue.length === 0)
  }

  /** `index` counts only the partitions of this leader. */
  append(index: number, record: Buffer): void {
    const partition = this.#partitions[index] as Partition
    partition.queue.push({ record, appendedMs: this.#clock.monotonicMs() })
    partition.queuedBytes += record.length
    if (partition.queuedBytes >= BATCH_BYTES_MAX) this.#send()
    else if (partition.queue.length === 1) this.#sendAfter(LINGER_MS)
  }

  /** The leader has committed the first `bytes` bytes of the stream. */
  acknowledge(bytes: number): void {
    while (this.#inFlight[0] !== undefined && this.#inFlight[0].endBytes <= bytes) {
      const { partition, recordCount } = this.#inFlight.shift() as Request
      partition.unacknowledgedRecords -= recordCount
    }
    this.#send()
  }

  #send(): void {
    for (;;) {
      if (this.#unsent.length < UNSENT_REQUESTS_MAX) {
        const partition = this.#nextReady()
        if (partition !== null) this.#unsent.push(this.#build(partition))
      }
      const request = this.#inFlight.length < REQUESTS_IN_FLIGHT_MAX ? this.#unsent.shift() : undefined
      if (request === undefined) return
      this.#inFlight.push(request)
      this.#write(request.frame)
    }
  }

  /** If no partition is ready, sets the timer for the first one whose linger ends. */
  #nextReady(): Partition | null {
    const nowMs = this.#clock.monotonicMs()
    let waitMs = Number.POSITIVE_INFINITY
    for (let visited = 0; visited < this.#partitions.length; visited++) {
      const partition = this.#partitions[this.#nextPartition] as Partition
      this.#nextPartition = (this.#nextPartition + 1) % this.#partitions.length
      const [oldest] = partition.queue
      if (oldest === undefined) continue
      const lingerMs = partition.queuedBytes >= BATCH_BYTES_MAX ? 0 : oldest.appendedMs + LINGER_MS - nowMs
      if (lingerMs > 0) waitMs = Math.min(waitMs, lingerMs)
      else if (partition.unacknowledgedRecords < PARTITION_RECORDS_MAX) return partition
    }
    if (waitMs !== Number.POSITIVE_INFINITY) this.#sendAfter(waitMs)
    return null
  }

  #sendAfter(delayMs: number): void {
    const dueMs = this.#clock.monotonicMs() + delayMs
    if (this.#wakeUp !== null && this.#wakeUp.dueMs <= dueMs) return
    this.#wakeUp?.timer.cancel()
    const timer = this.#clock.after(delayMs, () => {
      this.#wakeUp = null
      this.#send()
    })
    this.#wakeUp = { dueMs, timer }
  }

  #build(partition: Partition): Request {
    const records: Buffer[] = []
    let bytes = 0
    for (const { record } of partition.queue) {
      if (bytes > 0 && bytes + record.length > BATCH_BYTES_MAX) break
      records.push(record)
      bytes += record.length
    }
    partition.queue.splice(0, records.length)
    partition.queuedBytes -= bytes
    partition.unacknowledgedRecords += records.length
    const length = Buffer.allocUnsafe(LENGTH_BYTES)
    length.writeUInt32BE(bytes)
    const frame = Buffer.concat([length, ...records])
    this.#builtBytes += frame.length
    return { partition, recordCount: records.length, frame, endBytes: this.#builtBytes }
  }
}
