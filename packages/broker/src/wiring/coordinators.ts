// Opens the coordinators of a running broker, and connects them to its metrics and its log.
import type { Clock, Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { ConfigValues } from '../config/schema.ts'
import type { Commands } from '../controller/controller.ts'
import { type Coordinators, openCoordinators } from '../coordinator/coordinators.ts'
import { LazyPatterns } from '../coordinator/group/consumer/lazy-patterns.ts'
import type { GroupTimelines } from '../coordinator/group/timeline.ts'
import type { OtherBrokers } from '../coordinator/runtime/other-brokers.ts'
import { bindGroupHosts, bindGroups } from '../observability/bind-groups.ts'
import { bindTransactionHosts, bindTransactions } from '../observability/bind-transactions.ts'
import type { Log } from '../observability/log.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { RetentionClock } from '../partition/retention-clock.ts'

export interface LiveCoordinatorsOptions {
  readonly controller: Commands
  readonly partitions: PartitionSet
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly metrics: BrokerMetrics
  /** In force now. */
  readonly settings: () => ConfigValues
  readonly retentionClock: RetentionClock
  readonly timelines: GroupTimelines
  /** Null: this broker is alone. */
  readonly others: (OtherBrokers & { readonly clock: Clock }) | null
}

export function liveCoordinators(options: LiveCoordinatorsOptions): Coordinators {
  const { metrics, timelines, retentionClock, others } = options
  const clock = others?.clock ?? options.clock
  const log = options.log.named('groups')
  const coordinators: Coordinators = openCoordinators({
    ...options,
    clock,
    retentionNowMs: () => retentionClock.nowMs(),
    patterns: new LazyPatterns(),
    groupProbe: bindGroups({ metrics, log, timelines, clock }),
    groupHosts: bindGroupHosts(metrics, log),
    transactionProbe: bindTransactions(metrics, () => coordinators.transactions.counts()),
    transactionHosts: bindTransactionHosts(metrics, options.log.named('transactions'))
  })
  return coordinators
}
