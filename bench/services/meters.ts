// Measures a cluster's resource usage during one run. A value that cannot be measured here is NaN.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import type { HeapProfiler } from 'node:inspector'
import { text } from 'node:stream/consumers'
import { cpuMsOf } from '../broker-process.ts'
import type { Meter } from './client.ts'
import { openInspector } from './inspector.ts'
import type { System } from './systems.ts'

/** Stops counting and returns the count. */
type Stop = () => Promise<number>

const PERF_EVENTS = ['raw_syscalls:sys_enter', 'syscalls:sys_enter_fsync', 'syscalls:sys_enter_fdatasync']

export function cpuMeter({ pids }: System): Meter {
  return async () => {
    const cpuMs = increaseOf(() => sum(pids.map(pid => cpuMsOf(pid))))
    return async () => ({ 'CPU µs': (await cpuMs()) * 1000 })
  }
}

/** Counts allocations, system calls and messages. This slows the brokers down, so it needs separate runs. */
export function countingMeter({ pids, inspectorPorts }: System): Meter {
  return async () => {
    const allocations = await Promise.all(inspectorPorts.map((port, index) => sampleAllocations(port, pids[index])))
    const systemCalls = await countSystemCalls(pids)
    const messages = increaseOf(() => segmentsBetween(tcpSockets(), pids))
    return async () => {
      const [all = Number.NaN, ...fsyncs] = await systemCalls()
      return {
        'system calls': all,
        fsyncs: sum(fsyncs),
        'inter-broker messages': await messages(),
        'allocated bytes': sum(await Promise.all(allocations.map(stop => stop())))
      }
    }
  }
}

/** The TCP payload of the consumer's connections, in both directions. */
export const wireMeter: Meter = async consumerPid => {
  const bytes = increaseOf(() => sum(tcpSockets().flatMap(each => (each.pid === consumerPid ? [each.bytes] : []))))
  return async () => ({ 'consumer bytes': await bytes() })
}

export function peakResidentMb(pid: number): number {
  const status = (): string => fs.readFileSync(`/proc/${pid}/status`, 'latin1')
  return orUnknown(() => (Number(/^VmHWM:\s+(\d+) kB/m.exec(status())?.[1]) * 1024) / 1e6)
}

/** The counts of PERF_EVENTS in all threads. Tracepoints need root, or CAP_PERFMON and access to tracefs. */
async function countSystemCalls(pids: readonly number[]): Promise<() => Promise<number[]>> {
  // perf counts while its command runs: from the printed line until the end of stdin.
  const command = ['sh', '-c', 'echo; read line']
  const perf = spawn('perf', ['stat', '-x,', '-e', PERF_EVENTS.join(), '-p', pids.join(), '--', ...command])
  for (const emitter of [perf, perf.stdin]) emitter.on('error', () => {})
  const output = text(perf.stderr).catch(() => '')
  await Promise.race([once(perf.stdout, 'data'), output])
  return async () => {
    perf.stdin.end()
    return perfCounts(await output)
  }
}

export function perfCounts(output: string): number[] {
  return PERF_EVENTS.map(event => Number(new RegExp(`^(\\d+),,${event},`, 'm').exec(output)?.[1]))
}

/** V8's estimate for the main thread's heap, including collected objects. Excludes the contents of Buffers. */
async function sampleAllocations(port: number, pid: number | undefined): Promise<Stop> {
  if (pid === undefined || process.platform === 'win32') return async () => Number.NaN
  const inspector = await openInspector(pid, port)
  const collected = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true }
  await inspector.call('HeapProfiler.startSampling', collected)
  return async () => {
    const { profile } = await inspector
      .call<HeapProfiler.StopSamplingReturnType>('HeapProfiler.stopSampling')
      .finally(() => inspector.close())
    const bytesOf = ({ selfSize, children }: HeapProfiler.SamplingHeapProfileNode): number =>
      sum([selfSize, ...children.map(bytesOf)])
    return profile === undefined ? Number.NaN : bytesOf(profile.head)
  }
}

interface TcpSocket {
  readonly pid: number
  readonly localPort: string
  readonly peerPort: string
  /** The bytes sent and received, without retransmissions. */
  readonly bytes: number
  readonly dataSegmentsSent: number
}

function tcpSockets(): TcpSocket[] {
  return parseSockets(execFileSync('ss', ['-tinpH', 'state', 'established'], { encoding: 'utf8', maxBuffer: 2 ** 26 }))
}

/** `ss` prints two lines per socket, and omits counters that are 0. */
export function parseSockets(output: string): TcpSocket[] {
  const sockets = output.matchAll(/:(\d+) +\S+:(\d+) +users:.*?pid=(\d+).*\n(.*)/g)
  return Array.from(sockets, ([, localPort = '', peerPort = '', pid, info = '']) => {
    const counter = (name: string): number => Number(new RegExp(`\\b${name}:(\\d+)`).exec(info)?.[1] ?? 0)
    const bytes = counter('bytes_acked') + counter('bytes_received')
    return { pid: Number(pid), localPort, peerPort, bytes, dataSegmentsSent: counter('data_segs_out') }
  })
}

/** On loopback, a write of up to 64 KiB is one TCP segment, so this counts messages of any protocol. */
export function segmentsBetween(sockets: readonly TcpSocket[], pids: readonly number[]): number {
  const own = sockets.filter(({ pid }) => pids.includes(pid))
  const links = own.filter(a => own.some(b => a.peerPort === b.localPort && a.localPort === b.peerPort))
  return sum(links.map(({ dataSegmentsSent }) => dataSegmentsSent))
}

function increaseOf(read: () => number): Stop {
  const before = orUnknown(read)
  return async () => orUnknown(read) - before
}

function orUnknown(read: () => number): number {
  try {
    return read()
  } catch {
    return Number.NaN
  }
}

/** Returns NaN (unknown) for an empty list. */
function sum(values: readonly number[]): number {
  return values.length === 0 ? Number.NaN : values.reduce((total, value) => total + value)
}
