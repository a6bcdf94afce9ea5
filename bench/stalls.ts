// Detects runs during which a virtual machine has stalled for its own reasons, and repeats them.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { addTo, type Figures } from './figures.ts'

/** Totals since the machine started. A counter that the machine lacks is NaN, and disturbs no run. */
export interface Stalls {
  /** Freed memory that Linux has returned to the hypervisor. Meanwhile the disk may complete almost nothing. */
  readonly returnedMb: number
  /** The time for which a core was ready to run, but the hypervisor ran another machine. */
  readonly stolenMs: number
}

export interface Host {
  readonly stalls: () => Stalls
  readonly nowMs: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

export interface Undisturbed<T> {
  readonly result: T
  /** The stalls during the run that produced `result`. */
  readonly stalls: Stalls
  /** The disturbed runs, including the last attempt, whose result is kept in any case. */
  readonly disturbedRuns: number
}

/** Returning 50 MB stalls a disk for about 35 ms. */
const RETURNED_MB_MAX = 50
/** A p99 can tolerate stalls during 1 % of a run. */
const STOLEN_SHARE_MAX = 0.01
const ATTEMPTS_MAX = 3
/** Linux returns memory 2 s after it was freed, so a wait for the end of that must be longer. */
const CALM_MS = 2_500
const MS_PER_TICK = 10

export const THIS_HOST: Host = {
  stalls: () => ({
    returnedMb: numberIn('/sys/module/page_reporting/parameters/reported_kib', /^(\d+)/) / 1024,
    stolenMs: numberIn('/proc/stat', /^cpu +(?:\d+ ){7}(\d+)/) * MS_PER_TICK
  }),
  nowMs: () => performance.now(),
  sleep
}

function numberIn(file: string, pattern: RegExp): number {
  return fs.existsSync(file) ? Number(pattern.exec(fs.readFileSync(file, 'latin1'))?.[1]) : Number.NaN
}

/** Repeats a disturbed run, whatever latency it has measured. A failed run resolves to null, and is not repeated. */
export async function undisturbed<T>(run: () => Promise<T>, host: Host = THIS_HOST): Promise<Undisturbed<T>> {
  for (let attempt = 1; ; attempt++) {
    const startMs = host.nowMs()
    const before = host.stalls()
    const result = await run()
    const after = host.stalls()
    const stalls = { returnedMb: after.returnedMb - before.returnedMb, stolenMs: after.stolenMs - before.stolenMs }
    const isDisturbed =
      stalls.returnedMb > RETURNED_MB_MAX || stalls.stolenMs > (host.nowMs() - startMs) * STOLEN_SHARE_MAX
    if (!isDisturbed || result === null) return { result, stalls, disturbedRuns: attempt - 1 }
    if (attempt === ATTEMPTS_MAX) return { result, stalls, disturbedRuns: attempt }
    await host.sleep(CALM_MS)
  }
}

export function describeStalls({ stalls, disturbedRuns }: Undisturbed<unknown>): string {
  const text = `returned ${stalls.returnedMb.toFixed(0)} MB, stolen ${stalls.stolenMs} ms, ${disturbedRuns} disturbed`
  return text.replaceAll('NaN', 'unknown')
}

/** Adds a run to the counts that a report shows for its system. */
export function countRun(figures: Figures, system: string, run: Undisturbed<unknown>): void {
  const { result, stalls, disturbedRuns } = run
  const counts = {
    'disturbed and repeated': Math.min(disturbedRuns, ATTEMPTS_MAX - 1),
    'disturbed but kept': Number(disturbedRuns === ATTEMPTS_MAX),
    'stalls partly unknown': Number(Number.isNaN(stalls.returnedMb + stalls.stolenMs)),
    failed: Number(result === null)
  }
  for (const [name, count] of Object.entries(counts)) addTo(figures, { name, system, unit: 'runs' }, count)
}
