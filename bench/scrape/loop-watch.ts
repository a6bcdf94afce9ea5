// Loaded into the broker process to measure how long its event loop is blocked, and to report it over a socket.
import net from 'node:net'
import { PerformanceObserver } from 'node:perf_hooks'
import { isMainThread } from 'node:worker_threads'

// The broker loads this module through `node --import`.

/** One turn of the event loop, in ms. */
export interface Turn {
  readonly ms: number
  /** The CPU time of the event loop thread, which excludes time lost to other processes. */
  readonly cpuMs: number
}

export interface LoopReport {
  readonly turns: number
  /** The longest turns, in descending order. */
  readonly longest: readonly Turn[]
  readonly longestGcMs: number
}

/** The environment variable with the socket path. It has no STREAMBUS_ prefix, because it is not a broker setting. */
export const SOCKET_VARIABLE = 'BENCH_LOOP_WATCH'
const LONGEST_MAX = 10

const socketPath = process.env[SOCKET_VARIABLE]
if (socketPath !== undefined && isMainThread) {
  // Measures from when the client connects until it half-closes, and then responds with the report.
  const server = net.createServer({ allowHalfOpen: true }, socket => {
    const stop = watch()
    socket.on('error', () => {})
    socket.resume()
    socket.on('end', () => socket.end(JSON.stringify(stop())))
    socket.write('.')
  })
  server.listen(socketPath).unref()
}

/** Spins the event loop and times every turn. Returns a function that stops and returns the report. */
function watch(): () => LoopReport {
  let isOver = false
  let turns = 0
  let longest: Turn[] = []
  let longestGcMs = 0
  const observer = new PerformanceObserver(list => {
    for (const { duration } of list.getEntries()) longestGcMs = Math.max(longestGcMs, duration)
  })
  observer.observe({ entryTypes: ['gc'] })
  let atMs = performance.now()
  let cpuUs = threadCpuUs()
  const turn = (): void => {
    const nowMs = performance.now()
    const nowCpuUs = threadCpuUs()
    turns++
    if (nowMs - atMs > 1) longest = withTurn(longest, { ms: nowMs - atMs, cpuMs: (nowCpuUs - cpuUs) / 1000 })
    atMs = nowMs
    cpuUs = nowCpuUs
    if (!isOver) setImmediate(turn)
  }
  setImmediate(turn)
  return () => {
    isOver = true
    observer.disconnect()
    return { turns, longest, longestGcMs }
  }
}

function withTurn(longest: readonly Turn[], turn: Turn): Turn[] {
  return [...longest, turn].sort((a, b) => b.ms - a.ms).slice(0, LONGEST_MAX)
}

function threadCpuUs(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}
