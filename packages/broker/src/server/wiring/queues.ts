// Creates the share partitions of a broker together with what observes them: their events and the queues' backlog.
import type { Peers } from '../../cluster/peers.ts'
import { GroupQueues, type QueueServices } from '../../cluster-view/queues/group-queues.ts'
import { LeaderQueues } from '../../cluster-view/queues/leader-queues.ts'
import type { QueueSetting } from '../../cluster-view/queues/queue-view.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import { QueueEvents, type QueueEventsOptions } from '../../observability/metrics/queues.ts'
import { servicesOf } from '../../rpc/other-brokers.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { SharePartitions } from '../../share/share-partitions.ts'
import type { Lag } from './lag.ts'
import { createShares, type ShareOptions } from './share.ts'

const QUEUE_SETTING = /^(share|errors\.deadletterqueue)\./

export interface QueuesOptions extends Omit<ShareOptions, 'probe'>, Omit<QueueEventsOptions, 'pairsMax'> {
  readonly nodeId: number
  readonly peers: Pick<Peers, 'ask' | 'serve'>
  readonly configs: Pick<ConfigCatalogue, 'describeGroup'>
  readonly lag: Pick<Lag, 'local'>
}

export function createQueues(options: QueuesOptions): { shares: SharePartitions; queues: GroupQueues } {
  const { nodeId, clock, controller, peers, coordinators, configs, lag, log, settings } = options
  const pairsMax = (): number => settings()['metrics.groups.max']
  const events = new QueueEvents({ ...options, log: log.named('groups'), pairsMax })
  const shares = createShares({ ...options, probe: events })
  const leader = new LeaderQueues({ clock, shares, backlogs: lag.local, totals: name => events.totalsOf(name) })
  const local: QueueServices = { measureQueues: queries => leader.measure(queries) }
  peers.serve(servicesOf(local satisfies RpcHandlers<'measureQueues'>))
  const { runtime } = coordinators.groups
  const queues = new GroupQueues({
    nodeId,
    clock,
    local,
    others: peers,
    image: controller.image,
    shards: () => runtime.shards(),
    shardOf: groupId => runtime.shardOf(groupId),
    settingsOf: groupId => queueSettings(configs, controller.image.configsOf('group', groupId))
  })
  return { shares, queues }
}

function queueSettings(configs: QueuesOptions['configs'], own: ReadonlyMap<string, string>): QueueSetting[] {
  return configs
    .describeGroup(own)
    .filter(({ name }) => QUEUE_SETTING.test(name))
    .map(({ name, value }) => ({ name, value: value ?? '', isOwn: own.has(name) }))
}
