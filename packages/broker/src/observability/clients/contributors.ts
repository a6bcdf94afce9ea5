// Ranks the clients of this broker by their requests, bytes and connections. It runs only while a broker has a finding.

import { type Contributor, type Contributors, EXAMPLES_MAX } from '@streambus/diagnosis'
import type { ClientTables } from './client-connection.ts'
import { PROBE_CLIENT_ID, patternOf } from './names.ts'

/** More than a finding shows, because the topics that fill another broker's disk may not be the busiest ones here. */
const PRODUCERS_MAX = 27

/** `seconds` is the length of the intervals that the accounts' rates cover. */
export function contributorsOf({ accounts, connections }: ClientTables, seconds: number): Contributors {
  const clients = accounts
    .all()
    .filter(({ clientId }) => clientId !== PROBE_CLIENT_ID)
    .map(account => {
      const { clientId, user, hosts, topics, recentLoad } = account
      return { client: { clientId, user, host: hosts[0] ?? null }, topics, ...recentLoad }
    })
  const ranked = (name: 'requests' | 'bytes'): Contributor[] =>
    seconds === 0 ? [] : byClient(clients.map(each => ({ client: each.client, amount: each[name] / seconds })))
  const open = Array.from(connections, ({ identity }) => ({ client: identity, amount: 1 }))
  const writes = clients.flatMap(({ client, topics }) =>
    Array.from(topics, ([topic, { producedBytes }]) => ({ topic, client, amount: producedBytes }))
  )
  const byTopic = Map.groupBy(writes, ({ topic }) => topic)
  const producers = [...byTopic].flatMap(([topic, list]) =>
    byClient(list)
      .slice(0, 1)
      .map(each => ({ ...each, topic }))
  )
  const byHost = Map.groupBy(open, ({ client }) => client.host)
  return {
    requests: ranked('requests'),
    bytes: ranked('bytes'),
    connections: byClient(open),
    hosts: largest(Array.from(byHost, ([name, list]) => sumOf(name, list))),
    producers: largest(producers, PRODUCERS_MAX)
  }
}

type Share = Omit<Contributor, 'name'>

/** Client ids with the same pattern count as one client. */
function byClient(shares: readonly Share[]): Contributor[] {
  const groups = Map.groupBy(shares, ({ client }) => patternOf(client.clientId))
  return largest(
    Array.from(groups, ([pattern, list]) => {
      const { clientId } = (list[0] as Share).client
      return sumOf(list.every(({ client }) => client.clientId === clientId) ? clientId : pattern, list)
    })
  )
}

function sumOf(name: string, shares: readonly Share[]): Contributor {
  const { client } = shares.reduce((a, b) => (b.amount > a.amount ? b : a))
  return { name, client, amount: shares.reduce((total, { amount }) => total + amount, 0) }
}

function largest<Item extends Share>(items: readonly Item[], count = EXAMPLES_MAX): Item[] {
  return items
    .filter(({ amount }) => amount > 0)
    .sort((a, b) => b.amount - a.amount)
    .slice(0, count)
}
