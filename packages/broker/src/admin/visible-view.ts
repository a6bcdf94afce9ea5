// Restricts the view of the broker to the topics, groups and transactions that a caller may describe.
import type { GroupLagView } from '../coordinator/lag/lag-view.ts'
import type { BrokerView } from '../observability/broker-view.ts'
import type { HttpAccess } from '../security/acl/http-access.ts'

type Filtered = Pick<BrokerView, 'topicNames' | 'topic' | 'groups' | 'group' | 'transactions' | 'hangingTransactions'>

/** As on the Kafka port, what the caller may not describe looks absent. Without `access` nothing is hidden. */
export function visibleTo<View extends Partial<Filtered>>(view: View, access: HttpAccess | undefined): View {
  if (access === undefined) return view
  const filtered = filter(view as Filtered, access)
  return new Proxy(view, {
    get(target, name) {
      if (Object.hasOwn(filtered, name)) return filtered[name as keyof Filtered]
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}

function filter(view: Filtered, access: HttpAccess): Filtered {
  const seesTopic = (name: string): boolean => access.wouldAllow('DESCRIBE', 'TOPIC', name)
  const seesGroup = (id: string): boolean => access.wouldAllow('DESCRIBE', 'GROUP', id)
  const byTopic = <T>(map: ReadonlyMap<string, T>): Map<string, T> =>
    new Map([...map].filter(([name]) => seesTopic(name)))
  const lagOf = (lag: GroupLagView): GroupLagView => ({
    ...lag,
    partitions: lag.partitions.filter(({ topic }) => seesTopic(topic))
  })
  return {
    topicNames: () => view.topicNames().filter(seesTopic),
    topic(name) {
      const topic = seesTopic(name) ? view.topic(name) : null
      if (topic === null || access.wouldAllow('DESCRIBE_CONFIGS', 'TOPIC', name)) return topic
      return { ...topic, configs: new Map() }
    },
    groups: async () => (await view.groups()).filter(({ group }) => seesGroup(group.groupId)).map(lagOf),
    async group(id) {
      const group = seesGroup(id) ? await view.group(id) : null
      if (group === null) return null
      const members = group.description.members.map(each => ({ ...each, owned: each.owned && byTopic(each.owned) }))
      return { ...group, lag: lagOf(group.lag), description: { ...group.description, members } }
    },
    *transactions() {
      for (const each of view.transactions()) {
        if (!access.wouldAllow('DESCRIBE', 'TRANSACTIONAL_ID', each.transactionalId)) continue
        yield { ...each, partitions: byTopic(each.partitions) }
      }
    },
    hangingTransactions: () => view.hangingTransactions().filter(({ topic }) => seesTopic(topic))
  }
}
