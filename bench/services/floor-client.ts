// The producer and consumer of the floor, a minimal replicated log used as a baseline. client.ts has the commands.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type net from 'node:net'
import { createInterface } from 'node:readline'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { nodeClock } from '@streambus/base/node'
import type { Shape } from './client.ts'
import { connect, frameEnd, LENGTH_BYTES, onAcknowledged, onFrames } from './floor-frames.ts'
import { LeaderProducer } from './floor-producer.ts'

const lines = createInterface(process.stdin)
const input = lines[Symbol.asyncIterator]()

async function checkpoint(report = 'ok'): Promise<void> {
  console.log(report)
  await input.next()
}

function nowNs(): number {
  return Number(process.hrtime.bigint())
}

async function produce(sockets: readonly net.Socket[], shape: Shape, phases: readonly number[]): Promise<void> {
  const leaders = sockets.map(socket => {
    const leader = new LeaderProducer(
      Math.ceil(shape.partitions / sockets.length),
      frame => socket.write(frame),
      nodeClock
    )
    onAcknowledged(socket, bytes => leader.acknowledge(bytes))
    return leader
  })
  const padding = randomBytes(shape.recordBytes)
  for (const records of phases) {
    const stop = new AbortController()
    lines.once('line', () => stop.abort())
    const startNs = nowNs()
    for (let index = 0; index < records && !stop.signal.aborted; index++) {
      const dueNs = startNs + Math.round((index * 1e9) / shape.rate)
      const waitMs = (dueNs - nowNs()) / 1e6
      if (waitMs > 0.5) await sleep(waitMs)
      // A producer that is behind its schedule must still send its batches.
      else if (index % 100 === 0) await nextTurn()
      const record = Buffer.from(padding)
      record.writeDoubleBE(Math.min(dueNs, nowNs()))
      const partition = Math.floor(Math.random() * shape.partitions)
      leaders[partition % leaders.length]?.append(Math.floor(partition / leaders.length), record)
    }
    while (!leaders.every(leader => leader.isIdle)) await sleep(1)
    await checkpoint()
  }
}

async function consume(
  sockets: readonly net.Socket[],
  shape: Shape,
  phases: readonly number[],
  limitMs: number
): Promise<void> {
  const times: number[] = []
  let limitNs = 0
  let late = 0
  const receive = (frames: Buffer): void => {
    const now = nowNs()
    for (let start = 0; start < frames.length; start = frameEnd(frames, start)) {
      const end = frameEnd(frames, start)
      for (let at = start + LENGTH_BYTES; at < end; at += shape.recordBytes) {
        const sent = frames.readDoubleBE(at)
        times.push(sent, now - sent)
        if (limitNs > 0 && now - sent >= limitNs) late++
      }
    }
  }
  for (const socket of sockets) onFrames(socket, receive)
  await checkpoint()
  for (const records of phases) {
    const isDone = (): boolean => times.length >= 2 * records || late > records / 100
    while (!isDone()) await sleep(20)
    // The limit applies after the lead-in.
    limitNs = limitMs * 1e6
    await checkpoint(times.splice(0).join(' '))
  }
}

for (let line = await input.next(); line.done !== true; line = await input.next()) {
  const [role, bootstrap = '', _topic, ...numbers] = line.value.split(' ')
  const [partitions = 0, rate = 0, recordBytes = 0, leadIn = 0, count = 0, limitMs = 0] = numbers.map(Number)
  const isProducer = role === 'produce'
  const sockets = bootstrap.split(',').map(ports => connect(Number(ports.split(':')[isProducer ? 0 : 1])))
  await Promise.all(sockets.map(socket => once(socket, 'connect')))
  await (isProducer ? produce : consume)(sockets, { partitions, rate, recordBytes }, [leadIn, count], limitMs)
  for (const socket of sockets) socket.destroy()
  console.log('closed')
}
