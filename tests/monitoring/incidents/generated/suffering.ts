// Decides from the clients' own events, and without the diagnosis, whether and since when they suffer from a change.
import { type ClientEvent, DEADLINE_SECONDS, eventsNamed } from '../oracle.ts'

/** The healthy period before the change, with which rates and latencies are compared. */
export const BASELINE_SECONDS = 30
/** A symptom must begin within this time after the change, and is located in steps of ONSET_STEP_SECONDS. */
const ONSET_SECONDS_MAX = 35
const ONSET_STEP_SECONDS = 5
/** Longer than the interval between two sends of any workload. */
const FIRST_WINDOW_SECONDS = 10
export const OBSERVED_SECONDS = ONSET_SECONDS_MAX + DEADLINE_SECONDS + FIRST_WINDOW_SECONDS

const SLOW_RATIO = 10
/** A busy machine does not reach this median latency. */
const SLOW_MS_MIN = 1_000

export type Symptom = 'errors' | 'not acknowledged' | 'not consumed' | 'slow writes' | 'slow delivery'

export interface Suffering {
  /** When the first symptom began. */
  readonly since: number
  readonly symptoms: readonly Symptom[]
}

/** What the clients saw in a period. Rates are per second, and latencies are medians, or null without a record. */
interface Period {
  readonly errors: readonly ClientEvent[]
  readonly acked: number
  readonly consumed: number
  readonly writeMs: number | null
  readonly deliveryMs: number | null
}

const SYMPTOMS: Readonly<Record<Symptom, (period: Period, baseline: Period) => boolean>> = {
  errors: ({ errors }) => errors.length > 0,
  'not acknowledged': ({ acked }, baseline) => acked < baseline.acked / 2,
  'not consumed': ({ acked, consumed }) => consumed < acked / 2,
  'slow writes': ({ writeMs }, baseline) => isSlow(writeMs, baseline.writeMs),
  'slow delivery': ({ deliveryMs }, baseline) => isSlow(deliveryMs, baseline.deliveryMs)
}

function isSlow(ms: number | null, baselineMs: number | null): boolean {
  return ms !== null && ms >= Math.max(SLOW_MS_MIN, SLOW_RATIO * (baselineMs ?? 0))
}

function periodOf(all: readonly ClientEvent[], from: number, seconds: number): Period {
  const events = all.filter(({ at }) => at >= from && at < from + seconds)
  const ofAnyClient = (event: string): ClientEvent[] =>
    ['writer', 'reader', 'peer'].flatMap(client => eventsNamed(events, `${client}.${event}`))
  const rateOf = (event: string): number => ofAnyClient(event).reduce((sum, { count }) => sum + count, 0) / seconds
  const medianOf = (event: string): number | null => {
    const values = eventsNamed(events, event).map(({ count }) => count)
    return values.sort((a, b) => a - b)[values.length >> 1] ?? null
  }
  return {
    errors: [...ofAnyClient('error'), ...ofAnyClient('crashed')],
    acked: rateOf('acked'),
    consumed: rateOf('consumed'),
    writeMs: medianOf('writer.latency'),
    deliveryMs: medianOf('reader.latency')
  }
}

/** Whether records were acknowledged promptly, and consumed without errors, before the time `until`. */
export function wasHealthy(events: readonly ClientEvent[], until: number): boolean {
  const { errors, acked, consumed, writeMs } = periodOf(events, until - BASELINE_SECONDS, BASELINE_SECONDS)
  return errors.length === 0 && acked > 0 && consumed >= acked / 2 && !isSlow(writeMs, null)
}

/**
 * Null if no symptom lasts until the deadline. A symptom lasts if it holds in its first 10 s and in both halves of the
 * deadline, so an error must recur, and the pause of a restart does not count.
 */
export function sufferingOf(
  events: readonly ClientEvent[],
  healthyUntil: number,
  changedAt: number,
  waitsOnPurpose: boolean
): Suffering | null {
  const baseline = periodOf(events, healthyUntil - BASELINE_SECONDS, BASELINE_SECONDS)
  const half = DEADLINE_SECONDS / 2
  const symptoms = (Object.keys(SYMPTOMS) as Symptom[]).filter(each => !waitsOnPurpose || !each.startsWith('slow'))
  const onsets = new Map<Symptom, number>()
  for (let at = changedAt; at <= changedAt + ONSET_SECONDS_MAX; at += ONSET_STEP_SECONDS) {
    const first = periodOf(events, at, FIRST_WINDOW_SECONDS)
    const periods = [first, periodOf(events, at, half), periodOf(events, at + half, half)]
    for (const symptom of symptoms) {
      if (onsets.has(symptom) || !periods.every(period => SYMPTOMS[symptom](period, baseline))) continue
      onsets.set(symptom, symptom === 'errors' ? Math.min(...first.errors.map(error => error.at)) : at)
    }
  }
  return onsets.size === 0 ? null : { since: Math.min(...onsets.values()), symptoms: [...onsets.keys()] }
}

/** What the clients saw before and after the change, for a report. */
export function describeEvents(events: readonly ClientEvent[], healthyUntil: number, changedAt: number): string {
  const before = periodOf(events, healthyUntil - BASELINE_SECONDS, BASELINE_SECONDS)
  const after = periodOf(events, changedAt, OBSERVED_SECONDS)
  const errors = [...Map.groupBy(after.errors, ({ name }) => name)].map(([name, { length }]) => `${name} × ${length}`)
  const rate = (key: 'acked' | 'consumed'): string => `${key} ${before[key].toFixed(1)} → ${after[key].toFixed(1)}/s`
  const latency = (key: 'writeMs' | 'deliveryMs'): string => `${key} ${before[key] ?? '-'} → ${after[key] ?? '-'}`
  return [rate('acked'), rate('consumed'), latency('writeMs'), latency('deliveryMs'), ...errors].join(', ')
}
