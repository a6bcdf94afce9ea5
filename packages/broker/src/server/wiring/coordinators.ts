// Opens the coordinators of a running broker, and connects them to its metrics and its log.
import type { Prng } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { Peers } from '../../cluster/peers.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { Commands } from '../../controller/controller.ts'
import { type Coordinators, openCoordinators } from '../../coordinator/coordinators.ts'
import { LazyPatterns } from '../../coordinator/group/consumer/lazy-patterns.ts'
import type { GroupListener } from '../../coordinator/group/offsets/offset-listener.ts'
import type { GroupTimelines } from '../../coordinator/group/timeline.ts'
import type { Log } from '../../observability/logs/log.ts'
import {
  bindGroupHosts,
  bindGroups,
  bindTransactionHosts,
  bindTransactions
} from '../../observability/metrics/coordinators.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'

export interface CoordinatorSources {
  readonly controller: Commands
  readonly partitions: PartitionSet
  readonly prng: Prng
  readonly log: Log
  readonly metrics: BrokerMetrics
  /** The effective settings. */
  readonly settings: () => ConfigValues
  readonly listener: GroupListener
  readonly timelines: GroupTimelines
  readonly peers: Peers
  readonly config: Pick<Config, 'values'>
}

export function createCoordinators(options: CoordinatorSources): Coordinators {
  const { metrics, timelines, peers, controller, config } = options
  const { clock } = peers
  const log = options.log.named('groups')
  const coordinators: Coordinators = openCoordinators({
    ...options,
    clock,
    others: peers,
    pendingLeadership(topic, index) {
      const leader = controller.image.topicByName(topic)?.partitions[index]?.leader
      if (leader !== undefined && leader !== config.values['node.id']) return null
      return leader === undefined ? peers.isUpToDate().then(() => controller.applied()) : controller.applied()
    },
    patterns: new LazyPatterns(),
    groupProbe: bindGroups({ metrics, log, timelines, clock }),
    groupHosts: bindGroupHosts(metrics, log),
    transactionProbe: bindTransactions(metrics, () => coordinators.transactions.counts()),
    transactionHosts: bindTransactionHosts(metrics, options.log.named('transactions'))
  })
  return coordinators
}
