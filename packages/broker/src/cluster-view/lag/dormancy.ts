// Tells whether periodic work can skip a group, because neither the group nor its partitions have changed.
import type { Clock } from '@streambus/base'
import type { Backlog, PartitionId } from '../../partition-access/backlog/backlog.ts'
import type { TopicLookup } from '../broker-calls.ts'
import type { ClusterBacklogs } from './cluster-backlogs.ts'
import type { GroupLagView } from './lag-view.ts'

/** Long enough that a stopped group is reported before it becomes dormant. */
const DORMANT_AFTER_MS = 120_000
/**
 * A dormant group is measured again after this time, because its records keep ageing. The history measures all groups
 * once a minute, which normally comes first.
 */
const VIEW_AGE_MS_MAX = 70_000

interface Measurement {
  readonly members: readonly unknown[]
  readonly consumed: readonly { readonly offset: PartitionId; readonly backlog: Backlog | null }[]
}

/** What the measurements since `sinceMs` have found. */
interface UnchangedState {
  readonly sinceMs: number
  readonly partitions: readonly PartitionId[]
  /** The image of each topic, which every change of its metadata replaces. */
  readonly topics: ReadonlyMap<string, unknown>
  /** The sum of the log start offsets and the end offsets. */
  readonly offsetSum: number
  latest: { readonly view: GroupLagView; readonly atMs: number } | null
}

/**
 * A group is *dormant* if for two minutes it has had no member, commit or fetch, and its partitions have not changed.
 * This broker must lead those partitions, because it would have to ask other leaders about changes.
 */
export class Dormancy {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #image: TopicLookup
  #state: UnchangedState | null = null

  constructor(clock: Pick<Clock, 'monotonicMs'>, image: TopicLookup) {
    this.#clock = clock
    this.#image = image
  }

  /** Call when the group's offsets or members change. */
  interrupt(): void {
    this.#state = null
  }

  /** Call after each measurement. */
  observe({ members, consumed }: Measurement): void {
    if (members.length > 0) return this.interrupt()
    let offsetSum = 0
    for (const { backlog } of consumed) {
      if (backlog === null || backlog.isEstimate || backlog.transaction) return this.interrupt()
      // Unless the leader reports the partition as idle, an unidentified client may be fetching for the group.
      if (backlog.fetch?.state !== 'idle') return this.interrupt()
      offsetSum += backlog.logStartOffset + backlog.endOffset
    }
    if (this.#state?.offsetSum === offsetSum && this.#hasSameTopics(this.#state)) return
    const partitions = consumed.map(({ offset: { topic, partition } }) => ({ topic, partition }))
    const topics = new Map(partitions.map(({ topic }) => [topic, this.#image.topicByName(topic)]))
    this.#state = { sinceMs: this.#clock.monotonicMs(), partitions, topics, offsetSum, latest: null }
  }

  /** Call with the view of each full measurement. */
  keep(view: GroupLagView): void {
    if (this.#state !== null) this.#state.latest = { view, atMs: this.#clock.monotonicMs() }
  }

  isDormant(backlogs: Pick<ClusterBacklogs, 'localOffsetSum'>): boolean {
    const state = this.#state
    if (state === null || this.#clock.monotonicMs() - state.sinceMs < DORMANT_AFTER_MS) return false
    return this.#hasSameTopics(state) && backlogs.localOffsetSum(state.partitions) === state.offsetSum
  }

  /** Null if there is none. It is valid only while the group is dormant. */
  get recentView(): GroupLagView | null {
    const latest = this.#state?.latest
    return latest && this.#clock.monotonicMs() - latest.atMs < VIEW_AGE_MS_MAX ? latest.view : null
  }

  #hasSameTopics({ topics }: UnchangedState): boolean {
    for (const [name, topic] of topics) if (this.#image.topicByName(name) !== topic) return false
    return true
  }
}
