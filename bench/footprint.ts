// Measures how long a new broker process takes to become ready and how much memory it uses when idle.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BrokerProcess } from './broker-process.ts'
import { type Figures, record } from './figures.ts'
import { temporaryDirectory } from './temporary-directory.ts'

/** How long the broker idles before its memory is read, so that the garbage from startup can be collected. */
const IDLE_MS = 2_000

const NAMES = [
  'node -e 0',
  'ready, no compile cache',
  'ready, cold compile cache',
  'ready, warm compile cache',
  'ready, bundled, cold compile cache',
  'ready, bundled, warm compile cache',
  'resident memory idle',
  'resident memory idle, bundled'
]

/** Builds the bundled CLI, which installations and `npm start` use, and returns its entry script. */
export function bundledCommand(checkout = path.dirname(import.meta.dirname)): string {
  execFileSync(process.execPath, [path.join(checkout, 'tools/package/for-clone.mjs')], { stdio: 'ignore' })
  return path.join(checkout, 'packages/cli/bin/streambus.js')
}

export function wantsFootprint(only: string): boolean {
  return NAMES.some(name => name.includes(only))
}

/** Time to ready and idle memory, over `runs` fresh processes per kind of start. */
export async function runFootprint(figures: Figures, runs: number, progress: (line: string) => void): Promise<void> {
  const cache = temporaryDirectory('compile-cache')
  const kinds = [
    { name: 'ready, no compile cache', environment: { NODE_DISABLE_COMPILE_CACHE: '1' }, isCold: false },
    { name: 'ready, cold compile cache', environment: { NODE_COMPILE_CACHE: cache }, isCold: true },
    { name: 'ready, warm compile cache', environment: { NODE_COMPILE_CACHE: cache }, isCold: false },
    { name: 'ready, bundled, cold compile cache', environment: { NODE_COMPILE_CACHE: cache }, isCold: true },
    { name: 'ready, bundled, warm compile cache', environment: { NODE_COMPILE_CACHE: cache }, isCold: false }
  ]
  try {
    const main = bundledCommand()
    for (let run = 1; run <= runs; run++) {
      progress(`footprint ${run}/${runs}`)
      record(figures, { name: 'node -e 0', system: 'node', unit: 'ms' }, await bareStartMs())
      for (const { name, environment, isCold } of kinds) {
        if (isCold) fs.rmSync(cache, { recursive: true, force: true })
        const isBundled = name.includes('bundled')
        const broker = await BrokerProcess.start({ environment, ...(isBundled && { main }) })
        record(figures, { name, system: 'streambus', unit: 'ms' }, broker.readyMs)
        if (!isCold) {
          await sleep(IDLE_MS)
          const idle = `resident memory idle${isBundled ? ', bundled' : ''}`
          record(figures, { name: idle, system: 'streambus', unit: 'MiB' }, broker.rssMib())
        }
        await broker.stop()
      }
    }
  } finally {
    fs.rmSync(cache, { recursive: true, force: true })
  }
}

async function bareStartMs(): Promise<number> {
  const startMs = performance.now()
  const child = spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' })
  await once(child, 'exit')
  return performance.now() - startMs
}
