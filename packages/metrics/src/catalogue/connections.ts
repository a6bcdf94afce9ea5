// Defines the metrics of client connections by listener.
import { counter, gauge, ownedBy } from '../definition.ts'

const perListener = { labels: ['listener'] } as const

export const connectionMetrics = {
  ...ownedBy('connections', {
    connectionsActive: gauge(
      'streambus_connections_active',
      'Open connections. Those of other brokers have listener="CLUSTER".',
      perListener
    ),
    connectionsCreated: counter('streambus_connections_created_total', 'Connections accepted.', perListener),
    connectionsClosed: counter(
      'streambus_connections_closed_total',
      'Closed connections by reason: client, idle, policy (closed instead of a response), shutdown, or the kind of network error.',
      { labels: ['listener', 'reason'] }
    ),
    connectionsRejected: counter(
      'streambus_connections_rejected_total',
      'Rejected connections, by the limit that was reached.',
      { labels: ['listener', 'reason'] }
    ),
    networkErrorsByReason: counter(
      'streambus_network_errors_by_reason_total',
      'streambus_network_errors_total by listener and reason.',
      { labels: ['listener', 'reason'] }
    )
  }),
  ...ownedBy('broker', {
    connectionsLimit: gauge('streambus_connections_limit', 'Connection limit of a listener.', perListener)
  }),
  ...ownedBy('sockets', {
    connectionsBackpressured: gauge(
      'streambus_connections_backpressured',
      'Connections that the broker has stopped reading because the client does not read its responses.',
      perListener
    ),
    connectionsThrottled: gauge(
      'streambus_connections_throttled',
      'Connections that the broker has stopped reading because the client exceeded its quota.',
      perListener
    ),
    insecureConnections: gauge('streambus_insecure_connections', 'Open connections without TLS (reason="plaintext").', {
      labels: ['listener', 'reason']
    }),
    socketBuffered: gauge(
      'streambus_socket_buffered_bytes',
      'Memory held by incomplete requests (in) and by responses that clients have not read yet (out).',
      { labels: ['direction'] }
    ),
    responseQueueSize: gauge(
      'streambus_response_queue_size',
      'Responses queued behind an earlier response on the same connection.'
    ),
    clientSoftware: gauge(
      'streambus_client_software_connections',
      'Open client connections by software name and version (KIP-511); the 50 most frequent.',
      { labels: ['name', 'version'], whenEmpty: ['', ''] }
    )
  })
}
