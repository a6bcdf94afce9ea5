// Samples the status of one mirror on the active controller, for the metrics, the log and the time to finish.
import type { MirrorProblem, MirrorStatus } from '@streambus/admin/requests'
import type { MirrorContext } from '../context.ts'
import { paced } from '../workers.ts'

const SAMPLE_INTERVAL_MS = 5_000
/** The checks of a promotion read the source, so they run less often. */
const BLOCKERS_INTERVAL_MS = 60_000
/** The catch-up rate is measured over this many samples, which span 30 s. */
const RATE_SAMPLES = 7

interface MonitorOptions extends Pick<MirrorContext, 'clock' | 'tasks' | 'log'> {
  readonly read: (includesBlockers: boolean) => Promise<MirrorStatus | null>
}

export class Monitor {
  /** Null until the first sample. */
  status: MirrorStatus | null = null
  readonly #options: MonitorOptions
  readonly #startIfDue: ReturnType<typeof paced>
  #samples: readonly Record<'atMs' | 'bytesLeft' | 'topicCount', number>[] = []
  #blockersDueMs: number

  constructor(options: MonitorOptions) {
    this.#options = options
    this.#startIfDue = paced(options, SAMPLE_INTERVAL_MS)
    // The first sample does not wait for the source, so that a controller failover leaves no gap in the metrics.
    this.#blockersDueMs = options.clock.monotonicMs() + SAMPLE_INTERVAL_MS
  }

  /** How fast the bytes left decrease, per second. */
  get catchUpRate(): number | null {
    const first = this.#samples[0]
    const last = this.#samples.at(-1)
    if (first === undefined || last === undefined || first === last) return null
    return ((first.bytesLeft - last.bytesLeft) / (last.atMs - first.atMs)) * 1000
  }

  tick(): void {
    this.#startIfDue(() => this.#sample())
  }

  async #sample(): Promise<void> {
    const { clock, read } = this.#options
    const atMs = clock.monotonicMs()
    const includesBlockers = atMs >= this.#blockersDueMs
    if (includesBlockers) this.#blockersDueMs = atMs + BLOCKERS_INTERVAL_MS
    const status = await read(includesBlockers)
    if (status === null) return
    const { bytesLeft, topics } = status
    // A topic that starts or stops being copied changes the bytes left at once, so the measurement restarts.
    const topicCount = topics.filter(({ state }) => state === 'mirroring').length
    const earlier = this.#samples.filter(sample => sample.topicCount === topicCount)
    this.#samples = bytesLeft === null ? [] : [...earlier, { atMs, bytesLeft, topicCount }].slice(-RATE_SAMPLES)
    this.#logChanges(status)
    this.status = { ...status, blockers: status.blockers ?? this.status?.blockers ?? null }
  }

  #logChanges({ name: mirror, problems }: MirrorStatus): void {
    const { log } = this.#options
    const earlier = byIdentity(this.status?.problems ?? [])
    for (const [key, { kind: reason, subject, message }] of byIdentity(problems))
      if (!earlier.delete(key)) log.warn(message, { event: 'mirror_problem', mirror, reason, subject })
    for (const { kind: reason, subject } of earlier.values())
      log.info('a problem of the mirror has ended', { event: 'mirror_problem_ended', mirror, reason, subject })
  }
}

/** All stalled topics count as one problem, because an outage of the source stalls every topic. */
function byIdentity(problems: readonly MirrorProblem[]): Map<string, MirrorProblem> {
  return new Map(
    problems.map(each => [each.kind === 'copy-stalled' ? each.kind : `${each.kind} ${each.subject}`, each])
  )
}
