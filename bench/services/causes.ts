// Attributes the slowest 1 % of a run's records to the broker events that they overlap.
import type { Runtime } from 'node:inspector'
import path from 'node:path'
import { quantile } from '../../tools/quantile.ts'
import { columns } from '../figures.ts'
import type { Result } from './client.ts'
import { openInspector } from './inspector.ts'
import { type BrokerEvent, CAUSES, type Interval } from './probe.ts'
import type { System } from './systems.ts'

const PROBE = JSON.stringify(path.join(import.meta.dirname, 'probe.ts'))
const CONTROL_INTERVALS = 2000

export interface Attribution {
  readonly cause: string
  /** The number of events during the run, on all brokers. */
  readonly events: number
  readonly longestMs: number
  /** The percentage of the slowest records that overlap an event. */
  readonly slowPercent: number
  /**
   * The same for control intervals, which have the lengths of the slowest records but are spread evenly over the run.
   * A frequent event overlaps slow records by chance, so only a `slowPercent` well above this points to a cause.
   */
  readonly controlPercent: number
}

/** Loads probe.ts into the running brokers, and resolves to a function that removes it and returns their events. */
export async function recordEvents(system: System): Promise<() => Promise<BrokerEvent[]>> {
  const probe = `process.getBuiltinModule('node:module').createRequire(${PROBE})(${PROBE})`
  await evaluate(system, `void (globalThis.stopProbe = ${probe}.startProbe())`)
  return async () => ((await evaluate(system, 'stopProbe()')) as BrokerEvent[][]).flat()
}

function evaluate({ pids, inspectorPorts }: System, expression: string): Promise<unknown[]> {
  return Promise.all(
    pids.map(async (pid, index) => {
      const inspector = await openInspector(pid, inspectorPorts[index] as number)
      const { result, exceptionDetails } = await inspector
        .call<Runtime.EvaluateReturnType>('Runtime.evaluate', { expression, returnByValue: true })
        .finally(() => inspector.close())
      if (result !== undefined && exceptionDetails === undefined) return result.value
      throw new Error(`the probe failed in process ${pid}: ${result?.description ?? 'no result'}`)
    })
  )
}

export function attribute(
  { sentAtMs, latenciesMs }: Pick<Result, 'sentAtMs' | 'latenciesMs'>,
  events: readonly BrokerEvent[]
): Attribution[] {
  const records = sentAtMs.map((startMs, index) => ({ startMs, endMs: startMs + (latenciesMs[index] as number) }))
  const slow = records.toSorted((a, b) => lengthOf(b) - lengthOf(a)).slice(0, Math.ceil(records.length / 100))
  const run = records.reduce((a, b) => ({ startMs: Math.min(a.startMs, b.startMs), endMs: Math.max(a.endMs, b.endMs) }))
  const controls = Array.from({ length: CONTROL_INTERVALS }, (_, index) => {
    // Multiples of an irrational number sample the lengths evenly, and independently of the position.
    const lengthMs = lengthOf(slow[Math.floor(((index * Math.SQRT2) % 1) * slow.length)] as Interval)
    const startMs = run.startMs + ((lengthOf(run) - lengthMs) * index) / CONTROL_INTERVALS
    return { startMs, endMs: startMs + lengthMs }
  })
  return Object.values(CAUSES).map(cause => {
    const matching = events.filter(event => event.cause === cause && overlaps(event, run))
    const percentOf = (intervals: readonly Interval[]): number =>
      (100 * intervals.filter(each => matching.some(event => overlaps(event, each))).length) / intervals.length
    const longestMs = matching.reduce((longest, event) => Math.max(longest, lengthOf(event)), 0)
    return {
      cause,
      events: matching.length,
      longestMs,
      slowPercent: percentOf(slow),
      controlPercent: percentOf(controls)
    }
  })
}

export function formatCauses(title: string, result: Result, events: readonly BrokerEvent[]): string {
  const rows = attribute(result, events).map(row => [
    row.cause,
    ...[row.slowPercent, row.controlPercent, row.events, row.longestMs].map(value => value.toFixed(0))
  ])
  const header = ['event', '% of slowest', '% of control', 'events', 'longest, ms']
  const [p50, p99] = [0.5, 0.99].map(q => quantile(result.latenciesMs, q).toFixed(1))
  return `${title}: p50 ${p50} ms, p99 ${p99} ms\n${columns([header, ...rows], new Set([1, 2, 3, 4]))}`
}

function lengthOf({ startMs, endMs }: Interval): number {
  return endMs - startMs
}

function overlaps(a: Interval, b: Interval): boolean {
  return a.startMs < b.endMs && b.startMs < a.endMs
}
