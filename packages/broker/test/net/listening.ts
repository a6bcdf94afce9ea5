// Opens listeners on free ports with a handler from the test, and connects clients to them.
import { once } from 'node:events'
import net from 'node:net'
import { BufferPool } from '@streambus/base'
import { MemoryBudget, ResponseMemoryLimit } from '@streambus/base/budget'
import { nodeClock } from '@streambus/base/node'
import { Framer } from '@streambus/protocol'
import { afterEach } from 'vitest'
import type { ConnectionReporter } from '../../src/net/connection-reporter.ts'
import { ConnectionScheduler } from '../../src/net/connection-scheduler.ts'
import { Listener, type ListenerLimits, type ListenerOptions } from '../../src/net/listener.ts'
import type { ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { strictTasks } from '../strict-tasks.ts'

const LIMITS: ListenerLimits = {
  connectionsMax: 100,
  connectionsPerIpMax: 100,
  frameBytesMax: 10_000_000,
  inFlightMax: 5,
  // These timeouts must never expire, because some tests use a request clock that differs from the listener's.
  idleMs: 1e9,
  frameStallMs: 1e9,
  authenticationTimeoutMs: 1e9
}

const cleanups: (() => Promise<void> | void)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

function tally() {
  const counts = new Map<string, number>()
  const count = (name: string, by = 1) => counts.set(name, (counts.get(name) ?? 0) + by)
  const reporter: ConnectionReporter = {
    opened: () => count('opened'),
    closed: () => count('closed'),
    rejected: reason => count(`rejected ${reason}`),
    bytesIn: bytes => count('bytesIn', bytes),
    bytesOut: bytes => count('bytesOut', bytes),
    requestFramed: () => count('requests'),
    networkError: reason => count(`error ${reason}`)
  }
  return { counts, reporter }
}

export const RESPONSE_BYTES_MAX = 1 << 25
const requestClock = new RequestClock(nodeClock, true)

const ADDRESS: Pick<ListenerOptions, 'host' | 'advertised' | 'acceptor'> = {
  host: '127.0.0.1',
  advertised: null,
  acceptor: null
}

export async function listen(
  execute: ExecuteRequest,
  limits: Partial<ListenerLimits> = {},
  clock = requestClock,
  overrides: Partial<ListenerOptions> = {}
) {
  const responseMemory = new ResponseMemoryLimit(RESPONSE_BYTES_MAX)
  const { counts, reporter } = tally()
  const reasons: string[] = []
  const listener = new Listener({
    tasks: strictTasks(overrides.clock ?? nodeClock),
    name: 'PLAINTEXT',
    ...ADDRESS,
    authenticate: null,
    port: 0,
    nextConnectionId: () => 1,
    limits: { ...LIMITS, ...limits },
    execute,
    reporter,
    clock: nodeClock,
    requestClock: clock,
    pool: new BufferPool(1 << 22),
    budget: new MemoryBudget(1 << 26),
    responseMemory,
    connectionBudget: null,
    scheduler: new ConnectionScheduler(),
    log: {
      opened() {},
      closed: (_peer, { detail }) => void (detail === 'closed by the peer' || reasons.push(detail)),
      rejected() {}
    },
    ...overrides
  })
  const { port } = await listener.start()
  cleanups.push(() => listener.stop(100))
  return { listener, port, counts, reasons, responseMemory }
}

export async function connect(port: number, socket = net.connect({ port, host: '127.0.0.1' })) {
  await once(socket, 'connect')
  socket.on('error', () => {})
  cleanups.push(() => void socket.destroy())
  const frames: Buffer[] = []
  const framer = new Framer(1 << 28)
  socket.on('data', (chunk: Buffer) => frames.push(...framer.push(chunk)))
  const received = async (count: number) => {
    while (frames.length < count) await once(socket, 'data')
    return frames
  }
  return { socket, received }
}

export function frame(body: string | Buffer): Buffer {
  const bytes = Buffer.from(body)
  const head = Buffer.alloc(4)
  head.writeInt32BE(bytes.length)
  return Buffer.concat([head, bytes])
}

export async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise(setImmediate)
}
