// Samples which replica the slow writes of this leader wait for. It runs only while a client has slow requests.

import type { Clock } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import { type BrokerReach, type CommitWait, TIMEOUT_INTERVALS } from '@streambus/diagnosis'
import type { LateCommit } from '../../replica/leadership.ts'

const SAMPLE_MS = 130
const PARTITIONS_PER_SAMPLE_MAX = 50
/** If a partition's only follower is late, that follower gets a full sample, and the leader this part of one. */
const SOLE_LINK_WEIGHT = 0.5

export interface CommitWaitOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  /** The partitions that this broker leads, if they may have a batch that is not yet committed. */
  readonly waitingLeaders: () => Iterable<{ lateCommit(timeMs: number): LateCommit | null }>
}

interface Interval {
  samples: number
  readonly waits: Map<string, CommitWait>
}

export class CommitWaits {
  readonly #options: CommitWaitOptions
  #intervals: readonly Interval[] = []
  #activeIntervals = 0
  #task: PeriodicTask | null = null

  constructor(options: CommitWaitOptions) {
    this.#options = options
  }

  /** Call at the start of each interval. A batch counts once it has waited for `lateMs`. */
  startInterval(hasSlowRequests: boolean, lateMs: number): void {
    this.stop()
    this.#activeIntervals = hasSlowRequests ? TIMEOUT_INTERVALS : Math.max(0, this.#activeIntervals - 1)
    const interval: Interval = { samples: 0, waits: new Map() }
    this.#intervals = [interval, ...this.#intervals.slice(0, TIMEOUT_INTERVALS)]
    if (this.#activeIntervals === 0) return
    this.#task = this.#options.tasks.repeat(
      { name: 'commit_waits', isCritical: false, intervalMs: SAMPLE_MS, firstDelayMs: 'now' },
      () => this.#sample(interval, lateMs)
    )
  }

  stop(): void {
    this.#task?.stop()
  }

  report(): Pick<BrokerReach, 'commitSamples' | 'commitWaits'> {
    const total: Interval = { samples: 0, waits: new Map() }
    for (const { samples, waits } of this.#intervals) {
      total.samples += samples
      for (const wait of waits.values()) addWait(total, wait)
    }
    return { commitSamples: total.samples, commitWaits: [...total.waits.values()] }
  }

  #sample(interval: Interval, lateMs: number): void {
    const { brokerId, clock, waitingLeaders } = this.#options
    const beforeMs = clock.monotonicMs() - lateMs
    const samplesMax = interval.samples + PARTITIONS_PER_SAMPLE_MAX
    for (const leader of waitingLeaders()) {
      const commit = leader.lateCommit(beforeMs)
      const suspects = commit === null ? [] : suspectsOf(brokerId, commit)
      for (const wait of suspects) addWait(interval, wait)
      if (suspects.length > 0 && ++interval.samples === samplesMax) break
    }
  }
}

function addWait({ waits }: Interval, wait: CommitWait): void {
  const key = `${wait.broker} ${wait.role}`
  waits.set(key, { ...wait, samples: wait.samples + (waits.get(key)?.samples ?? 0) })
}

function suspectsOf(leader: number, { isLeaderLate, followers }: LateCommit): CommitWait[] {
  const late = followers.filter(({ isLate }) => isLate)
  const suspects = late.map(({ brokerId }): CommitWait => ({ broker: brokerId, role: 'follower', samples: 1 }))
  if (isLeaderLate) return [...suspects, { broker: leader, role: 'disk', samples: 1 }]
  if (late.length === 0 || late.length < followers.length) return suspects
  // If all followers are late, the leader is what they have in common. With one follower, either end may be slow.
  if (late.length > 1) return [{ broker: leader, role: 'links', samples: 1 }]
  return [...suspects, { broker: leader, role: 'links', samples: SOLE_LINK_WEIGHT }]
}
