// The producer and consumer of the floor, a minimal replicated log used as a baseline. client.ts has the commands.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type net from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Shape } from './client.ts'
import { connect, frameEnd, LENGTH_BYTES, onAcknowledged, onFrames } from './floor-frames.ts'

const LINGER_MS = 5
const input = createInterface(process.stdin)[Symbol.asyncIterator]()

async function checkpoint(report = 'ok'): Promise<void> {
  console.log(report)
  await input.next()
}

/** Like the Java producer, sends all batches for a leader when the oldest has lingered. */
class Accumulator {
  readonly #socket: net.Socket
  readonly #batches = new Map<number, Buffer[]>()
  #sent = 0
  #acknowledged = 0

  constructor(socket: net.Socket) {
    this.#socket = socket
    onAcknowledged(socket, bytes => {
      this.#acknowledged = bytes
    })
  }

  get isIdle(): boolean {
    return this.#batches.size === 0 && this.#acknowledged === this.#sent
  }

  append(partition: number, record: Buffer): void {
    if (this.#batches.size === 0) setTimeout(() => this.#send(), LINGER_MS)
    const batch = this.#batches.get(partition)
    if (batch === undefined) this.#batches.set(partition, [record])
    else batch.push(record)
  }

  #send(): void {
    const frames = [...this.#batches.values()].flatMap(records => {
      const length = Buffer.allocUnsafe(LENGTH_BYTES)
      length.writeUInt32BE(records.reduce((sum, record) => sum + record.length, 0))
      return [length, ...records]
    })
    const bytes = Buffer.concat(frames)
    this.#batches.clear()
    this.#sent += bytes.length
    this.#socket.write(bytes)
  }
}

async function produce(sockets: readonly net.Socket[], shape: Shape, phases: readonly number[]): Promise<void> {
  const leaders = sockets.map(socket => new Accumulator(socket))
  const padding = randomBytes(shape.recordBytes)
  for (const records of phases) {
    const startMs = performance.now()
    for (let index = 0; index < records; index++) {
      const waitMs = startMs + (index * 1000) / shape.rate - performance.now()
      if (waitMs > 0.5) await sleep(waitMs)
      const record = Buffer.from(padding)
      record.writeBigInt64BE(process.hrtime.bigint())
      const partition = Math.floor(Math.random() * shape.partitions)
      leaders[partition % leaders.length]?.append(partition, record)
    }
    while (!leaders.every(leader => leader.isIdle)) await sleep(1)
    await checkpoint()
  }
}

async function consume(sockets: readonly net.Socket[], shape: Shape, phases: readonly number[]): Promise<void> {
  const latencies: bigint[] = []
  const receive = (frames: Buffer): void => {
    const now = process.hrtime.bigint()
    for (let start = 0; start < frames.length; start = frameEnd(frames, start)) {
      const end = frameEnd(frames, start)
      for (let at = start + LENGTH_BYTES; at < end; at += shape.recordBytes) {
        latencies.push(now - frames.readBigInt64BE(at))
      }
    }
  }
  for (const socket of sockets) onFrames(socket, receive)
  await checkpoint()
  for (const records of phases) {
    while (latencies.length < records) await sleep(20)
    await checkpoint(latencies.splice(0).join(' '))
  }
}

for (let line = await input.next(); line.done !== true; line = await input.next()) {
  const [role, bootstrap = '', _topic, ...numbers] = line.value.split(' ')
  const [partitions = 0, rate = 0, recordBytes = 0, ...phases] = numbers.map(Number)
  const isProducer = role === 'produce'
  const sockets = bootstrap.split(',').map(ports => connect(Number(ports.split(':')[isProducer ? 0 : 1])))
  await Promise.all(sockets.map(socket => once(socket, 'connect')))
  await (isProducer ? produce : consume)(sockets, { partitions, rate, recordBytes }, phases)
  for (const socket of sockets) socket.destroy()
  console.log('closed')
}
