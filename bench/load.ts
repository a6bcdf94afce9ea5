// Generates produce load from prebuilt frames and checks every response.
import { batchCrc, batchShape, buildBatch } from './batch.ts'
import {
  CORRELATION_AT,
  checkProduceResponse,
  listedOffset,
  listOffsetsFrame,
  produceFrame,
  produceResponsePositions
} from './kafka-frames.ts'
import { type Address, WireSocket } from './wire-socket.ts'

export interface ProduceLoad {
  readonly topic: string
  /** Connection i writes to partition i % partitions. */
  readonly partitions: number
  readonly connections: number
  readonly acks: -1 | 0 | 1
  readonly recordBytes: number
  readonly batchBytes: number
  /** The in-flight requests per connection. Clients allow five by default. */
  readonly inFlight: number
  /** The load ends after this many bytes of record values over all connections, or at its time limit. */
  readonly bytesMax: number
  readonly durationMsMax: number
}

export interface LoadResult {
  readonly requests: number
  readonly records: number
  /** The total size of the record values, without protocol overhead. */
  readonly bytes: number
  readonly seconds: number
  /** The start of the measurement, on the monotonic clock that all processes on the machine share. */
  readonly startUs: number
}

export interface ProduceLoadResult extends LoadResult {
  /** How many batches were sent with each CRC. Reading the log back must give exactly these counts. */
  readonly batchesByCrc: ReadonlyMap<number, number>
}

interface Budget {
  frames: number
  endMs: number
}

interface Slot {
  readonly frame: Buffer
  correlationId: number
}

/** A connection with one prebuilt frame per in-flight request. Each frame is patched and resent after its response. */
class Producer {
  readonly #load: ProduceLoad
  readonly #budget: Budget
  readonly #idleFrames: Slot[] = []
  readonly #inFlightFrames: Slot[] = []
  readonly #barrier: Buffer
  readonly #positions: { errorCodeAt: number; baseOffsetAt: number }
  readonly crc: number
  sentCount = 0
  #responseCount = 0
  #lastBaseOffset = -1
  #wire: WireSocket | null = null
  #resolve: () => void = () => {}

  constructor(load: ProduceLoad, index: number, budget: Budget) {
    this.#load = load
    this.#budget = budget
    this.#positions = produceResponsePositions(load.topic)
    const partition = index % load.partitions
    const batch = buildBatch(batchShape(load.recordBytes, load.batchBytes), index + 1)
    this.crc = batchCrc(batch)
    const frame = produceFrame({ topic: load.topic, partition, acks: load.acks, batch })
    for (let i = 0; i < load.inFlight; i++) this.#idleFrames.push({ frame: Buffer.from(frame), correlationId: 0 })
    this.#barrier = listOffsetsFrame(load.topic, partition)
  }

  async connect(address: Address): Promise<void> {
    this.#wire = await WireSocket.connect(address, (buffer, start, end) => this.#onResponse(buffer, start, end))
  }

  run(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      if (this.#wire !== null) this.#wire.onFailure = reject
      if (this.#load.acks === 0) this.#sendWithoutAcks()
      else this.#sendRequests()
    })
  }

  async close(): Promise<void> {
    await this.#wire?.close()
  }

  #nextFrame(): Slot | null {
    if (this.#budget.frames <= 0 || performance.now() >= this.#budget.endMs) return null
    const slot = this.#idleFrames.pop()
    if (slot === undefined) return null
    this.#budget.frames--
    slot.correlationId = ++this.sentCount
    slot.frame.writeInt32BE(slot.correlationId, CORRELATION_AT)
    return slot
  }

  #sendRequests(): void {
    for (let slot = this.#nextFrame(); slot !== null; slot = this.#nextFrame()) {
      this.#inFlightFrames.push(slot)
      this.#wire?.write(slot.frame)
    }
    if (this.#inFlightFrames.length === 0) this.#resolve()
  }

  // With acks=0, a frame can be reused as soon as the kernel has accepted it. The response to a final ListOffsets
  // request marks the end of the load, because the broker handles a connection's requests in order.
  #sendWithoutAcks(): void {
    for (let slot = this.#nextFrame(); slot !== null; slot = this.#nextFrame()) {
      const sent = slot
      this.#wire?.write(sent.frame, () => {
        this.#idleFrames.push(sent)
        this.#sendWithoutAcks()
      })
    }
    if (this.#idleFrames.length === this.#load.inFlight) this.#wire?.write(this.#barrier)
  }

  #onResponse(buffer: Buffer, start: number, end: number): void {
    if (this.#load.acks === 0) {
      // Throws on an error response. The offset is ignored, because the log is read back later.
      listedOffset(buffer.subarray(start, end))
      this.#resolve()
      return
    }
    const slot = this.#inFlightFrames.shift()
    const correlationId = buffer.readInt32BE(start)
    if (slot === undefined || slot.correlationId !== correlationId) {
      throw new Error(`answer ${correlationId} out of order, expected ${slot?.correlationId ?? 'none'}`)
    }
    this.#checkResponse(buffer, start, end)
    this.#idleFrames.push(slot)
    this.#sendRequests()
  }

  #checkResponse(buffer: Buffer, start: number, end: number): void {
    if (this.#responseCount++ === 0) checkProduceResponse(this.#load.topic, buffer.subarray(start, end))
    const errorCode = buffer.readInt16BE(start + this.#positions.errorCodeAt)
    if (errorCode !== 0) throw new Error(`Produce was answered with error code ${errorCode}`)
    const baseOffset = Number(buffer.readBigInt64BE(start + this.#positions.baseOffsetAt))
    if (baseOffset <= this.#lastBaseOffset) throw new Error(`base offset ${baseOffset} after ${this.#lastBaseOffset}`)
    this.#lastBaseOffset = baseOffset
  }
}

/** Runs one produce load and checks every response. Measures the time from the first write to the last response. */
export async function runProduce(address: Address, load: ProduceLoad): Promise<ProduceLoadResult> {
  const shape = batchShape(load.recordBytes, load.batchBytes)
  const batchValueBytes = shape.recordBytes * shape.recordCount
  const budget: Budget = { frames: Math.max(load.connections, Math.ceil(load.bytesMax / batchValueBytes)), endMs: 0 }
  const producers = Array.from({ length: load.connections }, (_, index) => new Producer(load, index, budget))
  try {
    for (const producer of producers) await producer.connect(address)
    const startUs = monotonicUs()
    const startMs = performance.now()
    budget.endMs = startMs + load.durationMsMax
    await Promise.all(producers.map(producer => producer.run()))
    const seconds = (performance.now() - startMs) / 1000
    const requests = producers.reduce((sum, producer) => sum + producer.sentCount, 0)
    const batchesByCrc = new Map(producers.map(producer => [producer.crc, producer.sentCount]))
    return {
      requests,
      records: requests * shape.recordCount,
      bytes: requests * batchValueBytes,
      seconds,
      startUs,
      batchesByCrc
    }
  } finally {
    await Promise.all(producers.map(producer => producer.close().catch(() => {})))
  }
}

export function monotonicUs(): number {
  return Number(process.hrtime.bigint() / 1000n)
}
