// Starts and stops test brokers in this process, and measures what stays behind.
import { existsSync, readdirSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { queryObjects } from 'node:v8'
import { releasePorts } from '@streambus/base/free-port'
import { Broker } from '@streambus/broker'
import { startBroker, startCluster } from '@streambus/testkit'

const TOPICS = ['orders']
/** Closing a handle takes the event loop a few turns. */
const TURNS_MAX = 200

export const KINDS = {
  memory: () => startBroker({ memory: true, topics: TOPICS }),
  disk: () => startBroker({ topics: TOPICS }),
  cluster: () => startCluster(3, { memory: true, topics: TOPICS })
}
export type Kind = keyof typeof KINDS

export interface Leaks {
  /** Stopped brokers that are still reachable. */
  readonly brokers: number
  /** Sockets, servers, timers and requests that would keep the process alive. */
  readonly handles: readonly string[]
  /** Leaked file descriptors, or null if this platform does not list them. */
  readonly descriptors: number | null
  /** Growth of the heap and of buffers in the second half of the cycles; the first half fills V8's code caches. */
  readonly bytesPerCycle: number
}

export async function runCycles(kind: Kind, count: number): Promise<Leaks> {
  const handlesBefore = process.getActiveResourcesInfo()
  const repeat = async (times: number): Promise<void> => {
    for (let done = 0; done < times; done++) await cycle(kind)
    // Each block of reserved ports holds a descriptor, and their number is limited.
    releasePorts()
  }
  const secondHalf = Math.floor(count / 2)
  await repeat(count - secondHalf)
  await handlesBeyond(handlesBefore)
  const before = usage()
  await repeat(secondHalf)
  const handles = await handlesBeyond(handlesBefore)
  const after = usage()
  return {
    brokers: after.brokers,
    handles,
    descriptors: after.descriptors === null ? null : after.descriptors - (before.descriptors ?? 0),
    bytesPerCycle: Math.round((after.bytes - before.bytes) / secondHalf)
  }
}

async function cycle(kind: Kind): Promise<void> {
  const target = await KINDS[kind]()
  await target.produce('orders', ['one book'])
  await target.records('orders')
  await target.stop()
}

async function handlesBeyond(before: readonly string[]): Promise<string[]> {
  for (let turn = 0; ; turn++) {
    await nextTurn()
    const left = process.getActiveResourcesInfo()
    for (const kind of before) if (left.includes(kind)) left.splice(left.indexOf(kind), 1)
    if (left.length === 0 || turn === TURNS_MAX) return left
  }
}

function usage(): { readonly brokers: number; readonly bytes: number; readonly descriptors: number | null } {
  // Each query runs a full garbage collection. The second one frees what the finalizers of the first have released.
  queryObjects(Broker, { format: 'count' })
  // The prototype of the testkit's subclass counts as an instance.
  const brokers = queryObjects(Broker, { format: 'count' }) - 1
  const { heapUsed, external } = process.memoryUsage()
  const descriptors = existsSync('/dev/fd') ? readdirSync('/dev/fd').length : null
  return { brokers, bytes: heapUsed + external, descriptors }
}
