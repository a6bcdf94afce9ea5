// Restricts the views to the topics, groups and transactions that a caller may describe.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import type { HttpAccess } from '../security/acl/http-access.ts'
import type { BrokerView, GroupDetails, GroupView, TopicView, TransactionView } from './broker-view.ts'
import type { ClusterView, Gathered } from './cluster-view.ts'
import type { GroupLagView } from './lag/lag-view.ts'
import type { QueueDetails, QueueView } from './queues/queue-view.ts'
import type { StoreView } from './remote-view.ts'

/** As on the Kafka port, what the caller may not describe looks absent. Without `access` nothing is hidden. */
export function visibleCluster(cluster: ClusterView, access: HttpAccess | undefined): ClusterView {
  if (access === undefined) return cluster
  const only = filtersOf(access)
  const absent = { value: null, missingBrokers: [] }
  return {
    groups: () => mapped(cluster.groups(), only.groups),
    group: async id => (only.seesGroup(id) ? mapped(cluster.group(id), only.group) : absent),
    groupDetails: async id => (only.seesGroup(id) ? mapped(cluster.groupDetails(id), only.details) : absent),
    queues: () => mapped(cluster.queues(), only.queues),
    queue: async id => (only.seesGroup(id) ? mapped(cluster.queue(id), only.queue) : absent),
    topics: names => mapped(cluster.topics(names.filter(only.seesTopic)), topics => topics.map(only.topic)),
    transactions: () =>
      mapped(cluster.transactions(), ({ all, hanging }) => ({
        all: only.transactions(all),
        hanging: only.inTopics(hanging)
      })),
    brokers: options =>
      mapped(cluster.brokers(options), reports =>
        reports.map(each => (each.remote === undefined ? each : { ...each, remote: only.store(each.remote) }))
      ),
    remoteStorage: () =>
      mapped(
        cluster.remoteStorage(),
        status =>
          status && { ...status, url: only.seesSettings() ? status.url : null, brokers: status.brokers.map(only.store) }
      )
  }
}

/** Like `visibleCluster`, for one broker's own view. */
export function visibleTo<View extends Partial<BrokerView>>(view: View, access: HttpAccess | undefined): View {
  if (access === undefined) return view
  const only = filtersOf(access)
  const all = view as BrokerView
  const filtered: Partial<BrokerView> = {
    topicNames: () => all.topicNames().filter(only.seesTopic),
    topic(name) {
      const topic = only.seesTopic(name) ? all.topic(name) : null
      return topic && only.topic(topic)
    },
    groups: async () => only.groups(await all.groups()),
    group: async id => (only.seesGroup(id) ? only.group(await all.group(id)) : null),
    groupDetails: async id => (only.seesGroup(id) ? only.details(await all.groupDetails(id)) : null),
    queues: async () => only.queues(await all.queues()),
    queue: async id => (only.seesGroup(id) ? only.queue(await all.queue(id)) : null),
    transactions: () => only.transactions([...all.transactions()]),
    hangingTransactions: () => only.inTopics(all.hangingTransactions())
  }
  return new Proxy(view, {
    get(target, name) {
      if (Object.hasOwn(filtered, name)) return filtered[name as keyof BrokerView]
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}

function filtersOf(access: HttpAccess) {
  const seesTopic = (name: string): boolean => access.wouldAllow('DESCRIBE', 'TOPIC', name)
  const seesGroup = (id: string): boolean => access.wouldAllow('DESCRIBE', 'GROUP', id)
  const seesSettings = (): boolean => access.wouldAllow('DESCRIBE_CONFIGS', 'CLUSTER', CLUSTER_NAME)
  const inTopics = <T extends { readonly topic: string }>(all: readonly T[]): T[] =>
    all.filter(({ topic }) => seesTopic(topic))
  const byTopic = <T>(map: ReadonlyMap<string, T>): Map<string, T> =>
    new Map([...map].filter(([name]) => seesTopic(name)))
  const lag = (view: GroupLagView): GroupLagView => ({ ...view, partitions: inTopics(view.partitions) })
  const details = <Details extends GroupDetails>(group: Details | null): Details | null => {
    const members = group?.description.members.map(each => ({ ...each, owned: each.owned && byTopic(each.owned) }))
    return group && { ...group, description: { ...group.description, members } }
  }
  const jobs = <Queue extends QueueView>(queue: Queue): Queue => {
    const partitions = inTopics(queue.partitions)
    return { ...queue, partitions, hiddenPartitions: queue.partitions.length - partitions.length }
  }
  return {
    seesTopic,
    seesGroup,
    seesSettings,
    inTopics,
    details,
    // The URL is a broker setting, and the store's errors quote it.
    store: <Store extends StoreView>(store: Store): Store =>
      seesSettings() ? store : { ...store, url: null, problem: null },
    topic: <Topic extends TopicView>(topic: Topic): Topic =>
      access.wouldAllow('DESCRIBE_CONFIGS', 'TOPIC', topic.name) ? topic : { ...topic, configs: new Map() },
    groups: (all: readonly GroupLagView[]) => all.filter(({ group }) => seesGroup(group.groupId)).map(lag),
    group: (group: GroupView | null) => details(group && { ...group, lag: lag(group.lag) }),
    queues: (all: readonly QueueView[]): QueueView[] => all.filter(({ groupId }) => seesGroup(groupId)).map(jobs),
    queue: (queue: QueueDetails | null): QueueDetails | null =>
      queue && {
        ...jobs(queue),
        workers: queue.workers.map(each => ({ ...each, topics: each.topics.filter(seesTopic) })),
        settings: access.wouldAllow('DESCRIBE_CONFIGS', 'GROUP', queue.groupId) ? queue.settings : null
      },
    transactions: (all: readonly TransactionView[]): TransactionView[] =>
      all
        .filter(({ transactionalId }) => access.wouldAllow('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId))
        .map(each => ({ ...each, partitions: byTopic(each.partitions) }))
  }
}

async function mapped<From, To>(result: Promise<Gathered<From>>, map: (value: From) => To): Promise<Gathered<To>> {
  const { value, missingBrokers } = await result
  return { value: map(value), missingBrokers }
}
