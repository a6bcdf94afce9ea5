// Decides from the samples of a soak whether it passed. An unknown value (NaN) fails its check.
import { median } from '../../../tools/quantile.ts'

export interface BrokerSample {
  readonly residentMib: number
  readonly heapMib: number
  readonly descriptors: number
  /** This field and the following ones are cumulative since the broker's start. */
  readonly raftTerm: number
  readonly leaderChanges: number
  readonly isrChanges: number
  readonly compactions: number
  readonly commits: number
  readonly aborts: number
}

export interface Sample {
  readonly seconds: number
  /** Records consumed from the service topic. */
  readonly records: number
  readonly diskBytes: number
  /** The lowest log start offsets of the topics with size retention and with time retention. */
  readonly logStart: { readonly bySize: number; readonly byTime: number }
  readonly brokers: readonly BrokerSample[]
}

export interface Check {
  readonly isPassed: boolean
  readonly text: string
}

export const DISK_BYTES_MAX = 10e9
const RATE_SHARE_MIN = 0.8
const WARM_UP_SHARE = 1 / 4
const WINDOW_SAMPLES_MIN = 3
const GROWTH_MAX = 0.1

/** `slack` is the growth that is always allowed. The heap's minimum approximates its size after a full collection. */
const RESOURCES = [
  { field: 'residentMib', name: 'median resident memory, MiB', level: median, slack: 8 },
  { field: 'heapMib', name: 'minimum heap, MiB', level: (values: number[]) => Math.min(...values), slack: 4 },
  { field: 'descriptors', name: 'median file descriptors', level: median, slack: 10 }
] as const

export const CRITERIA = `The first quarter of the run is the warm-up. A resource is flat if its level in the last
quarter exceeds that in the second by at most ${GROWTH_MAX * 100}%, or by its slack if that is more:
${RESOURCES.map(({ name, slack }) => `  ${name}: slack ${slack}`).join('\n')}
The soak also fails on a lost, duplicated, reordered or aborted record, on a controller election,
leader change or ISR change, with more than ${DISK_BYTES_MAX / 1e9} GB on disk, below ${RATE_SHARE_MIN * 100}% of the
rate, and if retention, compaction or transactions never ran.`

type Counter = 'leaderChanges' | 'isrChanges' | 'compactions' | 'commits' | 'aborts'

/** The events between two samples, in the whole cluster. */
export function eventsBetween(first: Sample, last: Sample): Record<'elections' | Counter, number> {
  const increases = (field: keyof BrokerSample): number[] =>
    last.brokers.map((broker, index) => broker[field] - (first.brokers[index]?.[field] ?? Number.NaN))
  const total = (field: Counter): number => increases(field).reduce((sum, increase) => sum + increase, 0)
  return {
    elections: Math.max(...increases('raftTerm')),
    leaderChanges: total('leaderChanges'),
    isrChanges: total('isrChanges'),
    compactions: total('compactions'),
    commits: total('commits'),
    aborts: total('aborts')
  }
}

export function rateBetween(first: Sample, last: Sample): number {
  return Math.round((last.records - first.records) / (last.seconds - first.seconds))
}

export function evaluateSoak(samples: readonly Sample[], targetRate: number): Check[] {
  const [first, last] = [samples[0], samples.at(-1)]
  if (first === undefined || last === undefined || first === last) return [check(false, 'fewer than two samples')]
  const { elections, leaderChanges, isrChanges, compactions, commits, aborts } = eventsBetween(first, last)
  const rate = rateBetween(first, last)
  const diskBytes = Math.max(...samples.map(sample => sample.diskBytes))
  const retention = (kind: string, field: keyof Sample['logStart']): Check => {
    const [from, to] = [first.logStart[field], last.logStart[field]]
    return check(to > from, `${kind} retention: the lowest log start offset moved from ${from} to ${to}`)
  }
  return [
    check(rate >= RATE_SHARE_MIN * targetRate, `${rate} records/s of the target of ${targetRate}`),
    check(elections === 0, `${elections} controller elections`),
    check(leaderChanges === 0, `${leaderChanges} leader changes`),
    check(isrChanges === 0, `${isrChanges} ISR changes`),
    retention('size', 'bySize'),
    retention('time', 'byTime'),
    check(compactions > 0, `${compactions} compaction rounds`),
    check(commits > 0 && aborts > 0, `${commits} transactions committed, ${aborts} aborted`),
    check(diskBytes <= DISK_BYTES_MAX, `at most ${(diskBytes / 1e9).toFixed(1)} GB on disk`),
    ...flatness(samples, last)
  ]
}

function flatness(samples: readonly Sample[], last: Sample): Check[] {
  const quarterFrom = (share: number): Sample[] =>
    samples.filter(({ seconds }) => seconds >= share * last.seconds && seconds <= (share + 1 / 4) * last.seconds)
  const windows = [quarterFrom(WARM_UP_SHARE), quarterFrom(3 / 4)]
  if (windows.some(({ length }) => length < WINDOW_SAMPLES_MIN)) {
    return [check(false, 'too few samples to judge memory and file descriptors')]
  }
  return RESOURCES.flatMap(({ field, name, level, slack }) =>
    last.brokers.map((_, index) => {
      const valuesIn = (window: readonly Sample[]): number[] =>
        window.map(({ brokers }) => brokers[index]?.[field] ?? Number.NaN)
      const [early = Number.NaN, late = Number.NaN] = windows.map(window => level(valuesIn(window)))
      const peak = Math.max(...valuesIn(samples))
      const isFlat = late - early <= Math.max(slack, GROWTH_MAX * early) && !Number.isNaN(peak)
      const figures = `${early.toFixed(0)} → ${late.toFixed(0)} (peak ${peak.toFixed(0)})`
      return check(isFlat, `broker ${index + 1}, ${name}: ${figures}`)
    })
  )
}

function check(isPassed: boolean, text: string): Check {
  return { isPassed, text }
}
