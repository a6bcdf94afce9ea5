// Verifies the records of a scaling run, and compares the latency of its phases.
import { quantile } from '../../tools/quantile.ts'
import { columns } from '../figures.ts'

/** `dueMs` is the scheduled send time, from which the latency counts. */
export type ReceivedRecord = readonly [
  number: number,
  partition: number,
  offset: number,
  dueMs: number,
  latencyMs: number,
  leaderEpoch: number
]

export interface Phase {
  readonly name: string
  readonly startMs: number
  readonly endMs: number
}

const P99_RATIO_MAX = 2
/** A record counts as part of a move if it is sent within this time of a new leader epoch in any partition. */
const MOVE_MS = 500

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

/** The send time of the first record in each new leader epoch. */
function newEpochTimes(records: readonly ReceivedRecord[]): number[] {
  const epochs = new Map<number, number>()
  return records.flatMap(([, partition, , dueMs, , epoch]) => {
    const isNew = epoch > (epochs.get(partition) ?? epoch)
    epochs.set(partition, epoch)
    return isNew ? [dueMs] : []
  })
}

/** The first phase is the baseline. */
export function formatPhases(records: readonly ReceivedRecord[], phases: readonly Phase[]): string {
  const epochTimes = newEpochTimes(records)
  const betweenMoves = records.filter(([, , , dueMs]) => epochTimes.every(ms => Math.abs(ms - dueMs) > MOVE_MS))
  const latenciesIn = ({ startMs, endMs }: Phase, among = records): number[] =>
    among.filter(([, , , dueMs]) => dueMs >= startMs && dueMs < endMs).map(([, , , , latencyMs]) => latencyMs)
  const baselineMs = phases.slice(0, 1).flatMap(phase => latenciesIn(phase))
  const limitMs = P99_RATIO_MAX * quantile(baselineMs, 0.99)
  const rows = phases.map(phase => {
    const latenciesMs = latenciesIn(phase)
    const slowShare = latenciesMs.filter(ms => ms > limitMs).length / latenciesMs.length
    return [
      phase.name,
      ((phase.endMs - phase.startMs) / 1000).toFixed(0),
      ...[0.5, 0.99, 1].map(q => quantile(latenciesMs, q).toFixed(1)),
      String(epochTimes.filter(ms => ms >= phase.startMs && ms < phase.endMs).length),
      quantile(latenciesIn(phase, betweenMoves), 0.99).toFixed(1),
      `${(slowShare * 100).toFixed(2)} %`,
      quantile(latenciesMs, 0.99) <= limitMs ? 'met' : 'MISSED'
    ]
  })
  const titles = ['phase', 's', 'p50 ms', 'p99 ms', 'max ms', 'new leader epochs', 'p99 between them']
  const targetTitles = [`over ${limitMs.toFixed(0)} ms`, 'p99 at most doubled']
  return columns([[...titles, ...targetTitles], ...rows], new Set([1, 2, 3, 4, 5, 6, 7]))
}
