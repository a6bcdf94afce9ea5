// Runs inside each broker of the campaign: moves its clocks and timers ahead on request, and reports its memory.
import fs from 'node:fs'
import net from 'node:net'
import { performance } from 'node:perf_hooks'
import { createInterface } from 'node:readline'
import { getHeapCodeStatistics } from 'node:v8'
import { isMainThread } from 'node:worker_threads'

const performancePrototype = Object.getPrototypeOf(performance)
const real = { ...globalThis, wallMs: Date.now, monotonicMs: performancePrototype.now.bind(performance) }
const { port, startMs, moves } = JSON.parse(fs.readFileSync(process.env.AGEING_CLOCK, 'utf8'))
const timers = new Map()
/** How far the clocks are ahead: by `beforeMs` until the real time `atMs`, and then by `afterMs`. */
let hop = { atMs: 0, beforeMs: 0, afterMs: 0 }
const aheadMs = () => (real.wallMs() < hop.atMs ? hop.beforeMs : hop.afterMs)

if (isMainThread) {
  // An embedded broker is spawned by an intermediate process, which has to use the launcher too.
  process.execPath = process.env.AGEING_LAUNCHER ?? process.execPath
  const { statSync } = fs
  fs.statSync = (...args) => {
    const stats = statSync(...args)
    if (typeof stats?.mtimeMs === 'number') stats.mtimeMs += moves.findLast(([atMs]) => atMs <= stats.mtimeMs)?.[1] ?? 0
    return stats
  }
  Date.now = () => real.wallMs() + startMs + aheadMs()
  performancePrototype.now = () => real.monotonicMs() + aheadMs()
  // The broker takes a function of another name for a fake, and bypasses it.
  globalThis.setTimeout = function setTimeout(run, delayMs = 0, ...args) {
    const fire = () => timers.delete(timer) && run(...args)
    const timer = real.setTimeout(fire, delayMs)
    timers.set(timer, { fire, dueMs: performance.now() + delayMs, rearmed: null })
    return timer
  }
  globalThis.clearTimeout = timer => {
    real.clearTimeout(timers.get(timer)?.rearmed)
    timers.delete(timer)
    real.clearTimeout(timer)
  }
  const socket = net.connect({ port, host: '127.0.0.1', noDelay: true }).unref()
  socket.on('error', () => process.exit(1)).write(`${process.pid}\n`)
  const respond = async ({ command, ...request }) =>
    socket.write(`${JSON.stringify(await { move, measure }[command](request))}\n`)
  createInterface(socket).on('line', line => void respond(JSON.parse(line)))
}

/** All brokers move at the same real time, or they would see each other's clocks as wrong. */
async function move({ atMs, byMs }) {
  hop = { atMs, beforeMs: hop.afterMs, afterMs: hop.afterMs + byMs }
  if (byMs >= 60_000) moves.push([atMs, startMs + hop.afterMs])
  while (real.wallMs() < atMs) await new Promise(resolve => real.setTimeout(resolve, 1))
  const nowMs = performance.now()
  for (const [timer, entry] of timers) {
    real.clearTimeout(entry.rearmed ?? timer)
    entry.rearmed = real.setTimeout(entry.fire, Math.max(0, entry.dueMs - nowMs))
    if (!timer.hasRef()) entry.rearmed.unref()
  }
  await new Promise(resolve => real.setTimeout(resolve, 1))
  return null
}

async function measure({ collects }) {
  for (let round = 0; collects && round < 3; round++) {
    globalThis.gc()
    await new Promise(resolve => real.setTimeout(resolve, 20))
  }
  const { user, system } = process.cpuUsage()
  const code = collects ? getHeapCodeStatistics() : null
  const codeBytes = code === null ? 0 : code.code_and_metadata_size + code.bytecode_and_metadata_size
  return { ...process.memoryUsage(), codeBytes, cpuMs: (user + system) / 1000 }
}
