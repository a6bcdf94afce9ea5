// Loaded into a broker to measure how long each periodic task blocks the event loop. It measures only after a client
// has connected to its socket, so that it does not add to the idle broker's CPU time before.
import { createHook, executionAsyncResource } from 'node:async_hooks'
import { registerHooks } from 'node:module'
import net from 'node:net'
import { isMainThread } from 'node:worker_threads'

/** The CPU time of the event loop's thread for one task, including its asynchronous continuations. */
export interface TaskCost {
  totalMs: number
  /** The most in one turn of the event loop. */
  longestMs: number
}

export interface ProbeReport {
  /** Empty if the broker has no `PeriodicTasks`. Work that no task has started has the name `other`. */
  readonly tasks: Readonly<Record<string, TaskCost>>
  /** The longest turn, in which several tasks may have run. */
  readonly longestTurnMs: number
}

/** The environment variable with the socket path. */
export const SOCKET_VARIABLE = 'BENCH_IDLE_PROBE'
const OTHER = 'other'
/** The head of `PeriodicTasks.repeat` in a bundle. Patching it also works for earlier releases. */
const REPEAT = 'repeat(schedule, run) {'

/** The task that has created each timer, promise or request. */
const owners = new WeakMap<object, string>()
const tasks: Record<string, TaskCost> = {}
const turnMs = new Map<string, number>()
let longestTurnMs = 0
let isMeasuring = false
let hasTasks = false
let current: string | null = null
let since = { cpuMs: 0, wallMs: 0 }
let turnEnd: NodeJS.Immediate | null = null

function threadCpuMs(): number {
  // Makes Linux update the thread's CPU time, which it otherwise does only at scheduler ticks.
  process.cpuUsage()
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

/** Charges the time since the last switch to the current task. With null, no callback is running. */
function switchTo(task: string | null): void {
  const now = { cpuMs: threadCpuMs(), wallMs: performance.now() }
  if (current !== null)
    turnMs.set(current, (turnMs.get(current) ?? 0) + Math.min(now.cpuMs - since.cpuMs, now.wallMs - since.wallMs))
  current = task
  since = now
  turnEnd ??= setImmediate(endTurn)
}

function endTurn(): void {
  let sumMs = 0
  for (const [name, ms] of turnMs) {
    const { totalMs = 0, longestMs = 0 } = tasks[name] ?? {}
    tasks[name] = { totalMs: totalMs + ms, longestMs: Math.max(longestMs, ms) }
    sumMs += ms
  }
  longestTurnMs = Math.max(longestTurnMs, sumMs)
  turnMs.clear()
  turnEnd = null
}

function named(name: string, run: () => unknown): () => unknown {
  hasTasks = true
  return () => {
    if (!isMeasuring) return run()
    const outer = current
    switchTo(name)
    try {
      return run()
    } finally {
      switchTo(outer)
    }
  }
}

function startMeasuring(): void {
  isMeasuring = true
  createHook({
    init(_id, _type, _trigger, resource) {
      if (current !== null && current !== OTHER) owners.set(resource, current)
    },
    before() {
      const resource = executionAsyncResource()
      if (resource !== turnEnd) switchTo(owners.get(resource) ?? OTHER)
    },
    after() {
      if (current !== null) switchTo(null)
    }
  }).enable()
}

const socketPath = process.env[SOCKET_VARIABLE]
if (socketPath !== undefined && isMainThread) {
  Object.assign(globalThis, { benchNamedTask: named })
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      if (loaded.format !== 'module') return loaded
      const source = typeof loaded.source === 'string' ? loaded.source : new TextDecoder().decode(loaded.source)
      if (!source.includes(REPEAT)) return loaded
      return { ...loaded, source: source.replace(REPEAT, `${REPEAT} run = benchNamedTask(schedule.name, run);`) }
    }
  })
  // Measures from when the client connects until it half-closes, and then responds with the report.
  const server = net.createServer({ allowHalfOpen: true }, socket => {
    startMeasuring()
    const report = (): ProbeReport => ({ tasks: hasTasks ? tasks : {}, longestTurnMs })
    socket.resume().on('end', () => socket.end(JSON.stringify(report())))
  })
  server.listen(socketPath).unref()
}
