// GET /api/v1/clients: the traffic, errors and connections of the cluster's clients, the busiest first.
import { TEXT } from '@streambus/base/route-input'
import type { ClientUsage, TrafficRates } from '@streambus/diagnosis'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { roundToThreeDecimals as round } from '../../observability/telemetry.ts'
import { failure, json, PAGE_LIMIT_MAX, pageLimit, type Route } from '../route.ts'

export function clientsRoute({ cluster }: { readonly cluster: ClusterView }): Route {
  return {
    method: 'GET',
    path: '/api/v1/clients',
    summary: `clients by client id and user, the busiest first; ?client_id=, ?user=, ?topic=, ?limit=1…${PAGE_LIMIT_MAX}`,
    input: { query: { client_id: TEXT, user: TEXT, topic: TEXT, limit: TEXT } },
    async handle({ query }) {
      const limit = pageLimit(query)
      if (typeof limit !== 'number') return limit
      const { value, missingBrokers } = await cluster.clients()
      if (value.isHidden) return failure(403, 'forbidden', 'the ACLs do not allow you to describe the cluster')
      const matches = (name: string, text: string): boolean => (query.get(name) ?? text) === text
      const clients = value.clients
        .filter(({ clientId, user }) => matches('client_id', clientId) && matches('user', user))
        .filter(({ topics }) => !query.has('topic') || topics.some(({ topic }) => matches('topic', topic)))
      return json(200, {
        clients: clients.slice(0, limit).map(summarize),
        total: clients.length,
        missing_brokers: missingBrokers,
        unmeasured_brokers: value.unmeasuredBrokers
      })
    }
  }
}

function summarize(client: ClientUsage): object {
  const { user, hosts, software, brokers, connections, groups } = client
  return {
    client_id: client.clientId,
    user,
    hosts,
    software,
    brokers,
    connections,
    new_connections_per_second: round(client.newConnectionsPerSecond),
    requests_per_second: round(client.requestsPerSecond),
    ...summarizeTraffic(client),
    errors_per_second: round(client.errorsPerSecond),
    recent_error: client.recentError,
    throttle_ms_per_second: round(client.throttleMsPerSecond),
    topics: client.topics.map(each => {
      return {
        topic: each.topic,
        is_producer: each.isProducer,
        is_consumer: each.isConsumer,
        ...summarizeTraffic(each)
      }
    }),
    groups
  }
}

function summarizeTraffic(rates: TrafficRates): object {
  return {
    produced_records_per_second: round(rates.producedRecordsPerSecond),
    produced_bytes_per_second: round(rates.producedBytesPerSecond),
    fetched_bytes_per_second: round(rates.fetchedBytesPerSecond)
  }
}
