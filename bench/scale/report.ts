// Verifies the records of a scaling run, and compares the latency of its phases.
import { quantile } from '../../tools/quantile.ts'
import { columns } from '../figures.ts'

/** `dueMs` is the scheduled send time, from which the latency counts. */
export type ReceivedRecord = readonly [
  number: number,
  partition: number,
  offset: number,
  dueMs: number,
  latencyMs: number
]

export interface Phase {
  readonly name: string
  readonly startMs: number
  readonly endMs: number
}

const P99_RATIO_MAX = 2

/** Records are sent to the partitions in rotation, so a record's number determines its partition and offset. */
export function verifyRecords(records: readonly ReceivedRecord[], sentCount: number, partitions: number): void {
  const nextOffsets = new Map<number, number>()
  for (const [number, partition, offset] of records) {
    if (offset !== (nextOffsets.get(partition) ?? 0) || number !== offset * partitions + partition)
      throw new Error(`record ${number} arrived out of sequence, at offset ${offset} of partition ${partition}`)
    nextOffsets.set(partition, offset + 1)
  }
  if (records.length !== sentCount) throw new Error(`${records.length} records arrived instead of ${sentCount}`)
}

/** The first phase is the baseline. */
export function formatPhases(records: readonly ReceivedRecord[], phases: readonly Phase[]): string {
  const latenciesIn = ({ startMs, endMs }: Phase): number[] =>
    records.filter(([, , , dueMs]) => dueMs >= startMs && dueMs < endMs).map(([, , , , latencyMs]) => latencyMs)
  const limitMs = P99_RATIO_MAX * quantile(phases.slice(0, 1).flatMap(latenciesIn), 0.99)
  const rows = phases.map(phase => {
    const latenciesMs = latenciesIn(phase)
    const slowShare = latenciesMs.filter(ms => ms > limitMs).length / latenciesMs.length
    return [
      phase.name,
      ((phase.endMs - phase.startMs) / 1000).toFixed(0),
      ...[0.5, 0.99, 1].map(q => quantile(latenciesMs, q).toFixed(1)),
      `${(slowShare * 100).toFixed(2)} %`,
      quantile(latenciesMs, 0.99) <= limitMs ? 'met' : 'MISSED'
    ]
  })
  const titles = ['phase', 's', 'p50 ms', 'p99 ms', 'max ms', `over ${limitMs.toFixed(0)} ms`, 'p99 at most doubled']
  return columns([titles, ...rows], new Set([1, 2, 3, 4, 5]))
}
