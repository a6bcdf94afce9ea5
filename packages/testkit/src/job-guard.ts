// Keeps one `advanceTime` call from deleting the jobs that running workers would have finished in the skipped time.
import { nodeClock } from '@streambus/base/node'
import { sleep } from '@streambus/base/scheduling'
import type { ExpiringJobs } from './agent/queue-retention.ts'

const POLL_MS = 15
/** Workers are stalled after this many polls without progress. Unlike a timeout, a count grows with the CPU load. */
const STALL_POLLS = 100
/** Ends the waits for a queue that never becomes empty. */
const CALL_MS_MAX = 20_000
/** A failing job gets one attempt per step, so this exceeds the highest delivery count limit. */
const STEPS_PER_RETENTION = 64
/** How long the cleanup pause for stalled workers outlasts the call. */
const PAUSE_MS = 86_400_000
/** Covers the real time between a measurement and the retention check that follows it. */
const MARGIN_MS = 1_000

export interface JobGuardOptions {
  /** Measures the unfinished jobs of all share groups. */
  readonly measure: () => Promise<readonly ExpiringJobs[]>
  readonly pauseCleanup: (topics: readonly string[], durationMs: number) => Promise<void>
}

/** Jobs are *at risk* if retention would delete them before the call ends. Other jobs do not affect the call. */
export class JobGuard {
  readonly #options: JobGuardOptions
  readonly #deadlineMs = nodeClock.monotonicMs() + CALL_MS_MAX
  readonly #warnings = new Set<string>()
  /** Topics that keep their jobs and whose workers are stalled. The call no longer waits for them. */
  readonly #ignoredTopics = new Set<string>()
  /** A worker that the test has just started may not have joined its group yet. The call waits for that once. */
  #joinPollsLeft = STALL_POLLS

  constructor(options: JobGuardOptions) {
    this.#options = options
  }

  /**
   * Call before each retention check. Waits for the workers of the jobs at risk, and returns the longest time that the
   * next step may skip. `remainingMs` is the time that the call has yet to skip.
   */
  async settle(remainingMs: number): Promise<number> {
    const atRisk = await this.#waitForWorkers(remainingMs)
    const isLate = this.#isLate
    const allStalled = atRisk.filter(({ hasWorkers, hasDueJobs }) => hasWorkers && (hasDueJobs || isLate))
    const { kept = [], stalled = [] } = Object.groupBy(allStalled, ({ areKept }) => (areKept ? 'kept' : 'stalled'))
    for (const { topic } of kept) this.#ignoredTopics.add(topic)
    const pausedTopics = [...new Set(stalled.map(({ topic }) => topic))]
    if (stalled.length > 0) await this.#options.pauseCleanup(pausedTopics, remainingMs + PAUSE_MS)
    for (const { topic, group } of stalled)
      this.#warn(`paused retention of topic ${topic}, because the workers of group ${group} have unfinished jobs`)
    let stepMs = Number.POSITIVE_INFINITY
    for (const { topic, group, hasWorkers, headroomMs, retentionMs, areKept } of atRisk) {
      if (pausedTopics.includes(topic) || this.#ignoredTopics.has(topic)) continue
      if (headroomMs < MARGIN_MS && !areKept) {
        const reason = hasWorkers ? 'they cannot run yet; raise the retention' : 'it has no worker; start one first'
        this.#warn(`lets retention delete unfinished jobs of group ${group} in topic ${topic}: ${reason}`)
      }
      // The headroom exceeds the retention if a job has its due time as its timestamp.
      const limitMs = Math.max(1, retentionMs / STEPS_PER_RETENTION, headroomMs - retentionMs)
      if (hasWorkers) stepMs = Math.min(stepMs, Math.ceil(limitMs))
    }
    return stepMs
  }

  get #isLate(): boolean {
    return nodeClock.monotonicMs() > this.#deadlineMs
  }

  /** Returns the jobs at risk once none of them is due, or their workers are stalled. */
  async #waitForWorkers(remainingMs: number): Promise<ExpiringJobs[]> {
    for (let idlePolls = 0, previousProgress = -1; ; await sleep(nodeClock, POLL_MS)) {
      const atRisk = (await this.#options.measure()).filter(
        ({ topic, headroomMs }) => headroomMs < remainingMs + MARGIN_MS && !this.#ignoredTopics.has(topic)
      )
      const progress = atRisk.reduce((sum, jobs) => sum + jobs.progress, 0)
      idlePolls = progress === previousProgress ? idlePolls + 1 : 0
      previousProgress = progress
      const isWorking = idlePolls < STALL_POLLS && atRisk.some(jobs => jobs.hasWorkers && jobs.hasDueJobs)
      const mayJoin = atRisk.some(jobs => !jobs.hasWorkers) && this.#joinPollsLeft-- > 0
      if (this.#isLate || !(isWorking || mayJoin)) return atRisk
    }
  }

  #warn(text: string): void {
    if (!this.#warnings.has(text)) process.emitWarning(`advanceTime ${text}`)
    this.#warnings.add(text)
  }
}
