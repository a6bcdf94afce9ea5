// Splits a request's time into phases (queue, handler, commit, waiting, sending) for metrics and traces.
import type { TrackedRequest } from '../net/pipeline/request-reporter.ts'
import type { RequestTimes } from '../security/client-reporter.ts'

/**
 * The phases of a request's latency:
 * - queue: behind earlier requests of the connection;
 * - local: the handler's own work;
 * - commit: until the written records are committed;
 * - remote: intentional waits, such as long polls and rebalances;
 * - response_queue: behind earlier responses of the connection;
 * - send: until the socket has accepted the response.
 */
const PHASES = ['queue', 'local', 'commit', 'remote', 'response_queue', 'send'] as const
export type Phase = (typeof PHASES)[number]

/**
 * By API: the phase to which the time between the handler's return and the response is attributed, excluding long
 * polls. Default: `commit`.
 */
const COMPLETION_PHASES: Readonly<Record<string, Phase>> = { Fetch: 'local', JoinGroup: 'remote', SyncGroup: 'remote' }

export function completionPhaseOf(apiName: string): Phase {
  return COMPLETION_PHASES[apiName] ?? 'commit'
}

/** The request's latency without intentional waits, such as long polls and rebalances. */
export function activeMsOf({ receivedMs, handledMs, parkedMs, readyMs }: RequestTimes, completionPhase: Phase): number {
  return completionPhase === 'remote' ? handledMs - receivedMs : readyMs - receivedMs - parkedMs
}

export interface PhaseSpan {
  readonly phase: Phase
  /** The start and end of the phase, on the monotonic clock. */
  readonly startMs: number
  readonly endMs: number
}

/** The request's non-empty phases, in order. `sendTimes` is null if there was no response. */
export function phasesOf(
  { arrivedMs, receivedMs, handledMs, parkedMs, readyMs }: TrackedRequest,
  completionPhase: Phase,
  sendTimes: { readonly flushedMs: number; readonly sentMs: number } | null
): readonly PhaseSpan[] {
  // A delayed request, such as a long poll, waits first and does its remaining work afterwards.
  const resumedMs = handledMs + parkedMs
  const spans: PhaseSpan[] = [
    { phase: 'queue', startMs: arrivedMs, endMs: receivedMs },
    { phase: 'local', startMs: receivedMs, endMs: handledMs },
    { phase: 'remote', startMs: handledMs, endMs: resumedMs },
    { phase: completionPhase, startMs: resumedMs, endMs: readyMs }
  ]
  if (sendTimes !== null) {
    spans.push({ phase: 'response_queue', startMs: readyMs, endMs: sendTimes.flushedMs })
    spans.push({ phase: 'send', startMs: sendTimes.flushedMs, endMs: sendTimes.sentMs })
  }
  return spans.filter(({ startMs, endMs }) => endMs > startMs)
}
