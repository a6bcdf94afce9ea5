// Gets backlogs and offsets from the leaders of their partitions, wherever those are.
import type {
  Backlog,
  BacklogQuery,
  MeasureOptions,
  PartitionBounds,
  PartitionId
} from '../../partition-access/backlog/backlog.ts'
import type { LocalBacklogs } from '../../partition-access/backlog/local-backlogs.ts'
import { BrokerCalls, type BrokerCallsOptions, fromLeaders, partitionIn, type TopicLookup } from '../broker-calls.ts'

/** Shorter than the cluster view's timeout, so that a hung leader makes only its own partitions unknown. */
const TIMEOUT_MS = 2_500
/** The time that a remote leader may spend reading logs for one request. Several coordinators may be waiting for it. */
const REMOTE_BUDGET_MS = 500

export interface BacklogServices {
  measureBacklogs(queries: readonly BacklogQuery[], options: MeasureOptions): Promise<readonly (Backlog | null)[]>
  partitionBounds(partitions: readonly PartitionId[]): Promise<readonly (PartitionBounds | null)[]>
}

export interface ClusterBacklogsOptions extends Omit<BrokerCallsOptions<BacklogServices>, 'local' | 'timeoutMs'> {
  readonly image: TopicLookup
  readonly local: Pick<LocalBacklogs, 'measure' | 'bounds'> & Partial<Pick<LocalBacklogs, 'offsetSum'>>
}

/** Queries partition leaders. A result is null if the partition has no leader, or its leader does not respond. */
export class ClusterBacklogs {
  /** The RPC handlers that serve the other brokers. */
  readonly services: BacklogServices
  readonly #options: ClusterBacklogsOptions
  readonly #brokers: BrokerCalls<BacklogServices>

  constructor(options: ClusterBacklogsOptions) {
    const { local } = options
    this.#options = options
    this.services = {
      measureBacklogs: (queries, measureOptions) => local.measure(queries, measureOptions),
      partitionBounds: async partitions => partitions.map(id => local.bounds(id))
    }
    this.#brokers = new BrokerCalls({ ...options, local: this.services, timeoutMs: TIMEOUT_MS })
  }

  exists(id: PartitionId): boolean {
    return partitionIn(this.#options.image, id) !== undefined
  }

  /** Each leader reads its logs for `budgetMs` at most, in the order of the queries. */
  measure(queries: readonly BacklogQuery[], { withAges, budgetMs }: MeasureOptions): Promise<(Backlog | null)[]> {
    const { image, nodeId, clock } = this.#options
    const deadlineMs = clock.monotonicMs() + budgetMs
    return fromLeaders(image, queries, (leader, page) => {
      const remainingMs = Math.min(deadlineMs - clock.monotonicMs(), leader === nodeId ? budgetMs : REMOTE_BUDGET_MS)
      return this.#brokers.call(leader, 'measureBacklogs', page, { withAges, budgetMs: remainingMs })
    })
  }

  bounds(partitions: readonly PartitionId[]): Promise<(PartitionBounds | null)[]> {
    return fromLeaders(this.#options.image, partitions, (leader, page) =>
      this.#brokers.call(leader, 'partitionBounds', page)
    )
  }

  /** See `LocalBacklogs.offsetSum`. */
  localOffsetSum(partitions: readonly PartitionId[]): number | null {
    return this.#options.local.offsetSum?.(partitions) ?? null
  }

  /** Returns the offsets synchronously if this broker is the leader, otherwise null. */
  localBounds(id: PartitionId): PartitionBounds | null {
    return this.#options.local.bounds(id)
  }
}
