// Definitions of the settings for the broker's identity, addresses and connection limits.
import { DEFAULT_BUDGET_BYTES } from '@streambus/base/budget'
import { boolean, int, LONG_MAX, list, long, oneOf, optional, string } from '../setting.ts'

const MIB = 1024 * 1024

/** A broker's identity, addresses and limits. Settings that have a Kafka equivalent use its name. */
const FITTED_DEFAULT = "The default is at most an eighth of the machine's or container's memory."

export const SERVER_SETTINGS = {
  'node.id': int({
    default: 0,
    min: 0,
    doc: 'Broker id, stored in log.dirs at the first start. If not set, the stored id is used; a new broker gets the next free id of the cluster that it joins.'
  }),
  'cluster.id': string({
    default: '',
    pattern: /^[A-Za-z0-9_-]*$/,
    allowed: 'letters, digits, "_" and "-"',
    doc: 'Cluster id. Empty: the id stored in log.dirs, or a random one at the first start.'
  }),
  'broker.rack': string({
    default: '',
    doc: 'Rack or availability zone of this broker, as reported to clients. Replicas and metadata voters are spread over racks. Empty: none.'
  }),
  environment: string({ default: 'development', doc: 'Name of the environment, for logs, health and metrics.' }),
  listeners: list({
    default: ['PLAINTEXT://127.0.0.1:9092'],
    doc: 'Client listeners, NAME://host:port. An empty host binds all IPv4 and IPv6 interfaces; port 0 picks a free port.'
  }),
  'advertised.listeners': list({
    default: [],
    doc: 'Addresses advertised to clients, NAME://host:port for each listener. Empty: the addresses in listeners; a listener bound to all interfaces advertises the address that the client connected to.'
  }),
  'listener.security.protocol.map': list({
    default: ['PLAINTEXT:PLAINTEXT'],
    doc: 'Security protocol of each listener, NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. A listener named after its protocol needs no entry.'
  }),
  'admin.listener': string({
    default: '127.0.0.1:8080',
    doc: 'Address of the admin port (console, metrics, health checks and admin API): host:port, or https://host:port for TLS. An empty host binds all interfaces; "none" disables the port; port 0 picks a free port.'
  }),
  'schema.registry.listener': string({
    default: '127.0.0.1:8081',
    doc: 'Dedicated address of the schema registry, host:port or https://host:port; the admin port also serves the registry. An empty host binds all interfaces; "none" disables the dedicated port; port 0 picks a free port. If this setting is not set and the default port is in use, the broker starts without it.'
  }),
  'cluster.listener': string({
    default: 'auto',
    doc: 'Inter-broker listener, host:port; an empty host binds all interfaces. "none": run standalone. "auto": the interface of the first listener, and its port plus one (9093 by default); a standalone broker skips it if that port is in use, or if clients use TLS, SASL or ACLs and cluster.ssl.ca.location is not set.'
  }),
  'cluster.advertised.listener': string({
    default: '',
    doc: 'Address advertised to the other brokers, host:port. Empty: the address of cluster.listener or, if that binds all interfaces, the first address of this machine.'
  }),
  'cluster.ssl.ca.location': string({
    default: '',
    doc: "PEM file with the cluster's CA certificate, identical on all brokers. Enables mTLS between brokers; each broker issues and renews its own certificate."
  }),
  'cluster.ssl.ca.key.location': string({
    default: '',
    doc: 'PEM file with the private key of cluster.ssl.ca.location.'
  }),
  'cluster.join': list({
    default: [],
    doc: 'Inter-broker addresses (cluster.listener) of the seed brokers that a new broker contacts to join their cluster, host:port. The list may include this broker, and its order may differ between brokers. If no listed broker belongs to a cluster, exactly one creates it, once all have responded.'
  }),
  'cluster.discovery.ms': int({
    default: 1_200,
    min: 0,
    doc: 'How long a broker without metadata and without other seeds listens before it creates a cluster. If a member of an existing cluster dials it meanwhile, which members do every second, it rejoins that cluster. Unless this is set, a new broker with the default inter-broker port on a loopback address does not wait.'
  }),
  'cluster.voters.lost': list({
    default: [],
    doc: 'Ids (directory.id in meta.properties) of the log directories of permanently lost metadata voters. If all other voters are listed, this broker becomes the only voter and continues from its own metadata log. From then on it rejects the lost voters, which do not start on their old data while they can reach it.'
  }),
  'broker.session.timeout.ms': int({
    default: 1_500,
    min: 200,
    doc: 'How long a broker may be unresponsive before the controller fences it and its partitions fail over. A process exit is detected immediately.'
  }),
  // An idle follower fetches twice a second, so a lower minimum would remove healthy followers from the ISR.
  'replica.push.enable': boolean({
    default: true,
    doc: 'Whether leaders send each batch to their in-sync followers without waiting for a fetch, which lowers the commit latency. It needs metadata.version 30, and must be true on both brokers.'
  }),
  'replica.lag.time.max.ms': long({
    default: 30_000,
    min: 1_000,
    dynamic: 'cluster',
    doc: 'A follower that has not caught up with its leader for this long is removed from the ISR.'
  }),
  'auto.leader.rebalance.enable': boolean({
    default: true,
    dynamic: 'cluster',
    doc: 'Whether leadership returns automatically to the preferred leader (the first replica) once it is in the ISR again. This keeps leaders balanced.'
  }),
  'leader.imbalance.check.interval.seconds': long({
    default: 3,
    min: 1,
    max: 86_400,
    dynamic: 'cluster',
    doc: 'How often the active controller checks for preferred leader elections. The preferred leader must be in the ISR at two consecutive checks, and its broker must have been unfenced for 12 s, which covers the reconnect backoff of clients.'
  }),
  'auto.replica.rebalance.enable': optional(
    boolean({
      default: false,
      dynamic: 'cluster',
      doc: 'Whether the controller moves replicas and preferred leaders to a broker that has joined. false pauses balancing; moves in progress complete. If not set: true in a cluster that was created at metadata.version 30 or later, otherwise false. Requires metadata.version 30.'
    })
  ),
  'replica.rebalance.bytes.per.second': long({
    default: 32 * 1024 * 1024,
    min: 1,
    dynamic: 'cluster',
    doc: 'Bytes per second that a broker copies while the controller balances replicas or drains a leaving broker. The controller doubles the rate after each 10 s in which producers write too fast for the moves to catch up, up to follower.replication.throttled.rate, and resets it when a move ends.'
  }),
  'replica.rebalance.max.moves': long({
    default: 10,
    min: 1,
    max: 1_000,
    dynamic: 'cluster',
    doc: 'The most partitions that the controller reassigns at a time to balance replicas or to drain a leaving broker.'
  }),
  'replica.rebalance.interval.ms': long({
    default: 1_000,
    min: 100,
    max: 3_600_000,
    dynamic: 'cluster',
    doc: 'How often the controller starts further moves. Each move briefly delays clients, so per interval the moves of partitions that are being written to are limited to 1 % of the non-empty partitions, or to one move in four intervals if that is more. A shorter interval balances faster.'
  }),
  'follower.replication.throttled.rate': long({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster',
    doc: 'Reassignment throttle: bytes per second that this broker fetches for replicas being reassigned to it. Other replication is not throttled.'
  }),
  'leader.replication.throttled.rate': long({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster',
    doc: 'No effect: the destination broker enforces follower.replication.throttled.rate.'
  }),
  'replica.alter.log.dirs.io.max.bytes.per.second': long({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster',
    doc: 'Bytes per second that this broker copies when it moves replicas between its log directories.'
  }),
  'log.level': oneOf({
    values: ['debug', 'info', 'warn', 'error', 'fatal'],
    default: 'info',
    doc: 'Minimum log level. The environment variable STREAMBUS_DEBUG=true selects debug. The admin API can change the level at run time.'
  }),
  'log.format': oneOf({
    values: ['auto', 'json', 'text'],
    default: 'auto',
    doc: 'Log format: json or text. auto selects text on a terminal and json otherwise.'
  }),
  // Unlike in Kafka, there is a default limit, so that a client that leaks connections cannot bring down the broker.
  'max.connections': int({
    default: 10_000,
    min: 1,
    doc: 'Maximum number of client connections per listener. All ports together get at most three quarters of the file descriptor limit of the process.'
  }),
  'max.connections.per.ip': int({
    default: 10_000,
    min: 1,
    doc: 'Maximum number of client connections from one IP address.'
  }),
  'connections.max.idle.ms': long({
    default: 600_000,
    min: 1_000,
    doc: 'Idle connections are closed after this time. Java clients close theirs after 9 minutes.'
  }),
  'request.stall.ms': long({
    default: 30_000,
    min: 100,
    max: 3_600_000,
    doc: 'A connection that stalls in the middle of a request is closed after this time.'
  }),
  'shutdown.grace.ms': long({
    default: 5_000,
    min: 0,
    max: 600_000,
    doc: 'How long a graceful shutdown waits for clients to read their pending responses.'
  }),
  'socket.request.max.bytes': int({
    default: 100 * MIB,
    min: 1024,
    doc: 'Maximum request size. The broker closes a connection that sends a larger request.'
  }),
  'queued.max.requests': int({
    default: 500,
    min: 1,
    doc: 'Maximum number of in-flight requests per connection. At the limit, the broker stops reading from the connection.'
  }),
  'queued.max.request.bytes': long({
    default: DEFAULT_BUDGET_BYTES,
    min: MIB,
    doc: `Memory limit for incoming requests on all ports. At the limit, Kafka connections wait, and HTTP requests are rejected. ${FITTED_DEFAULT}`
  }),
  'fetch.max.bytes': int({
    default: 55 * MIB,
    min: 1024,
    doc: 'Maximum bytes of records in one fetch response, regardless of what the client requests.'
  }),
  'output.bytes.max': long({
    default: DEFAULT_BUDGET_BYTES,
    min: MIB,
    doc: `Memory limit for responses that clients have not read yet, on all ports. At the limit, the broker disconnects the slowest reader. ${FITTED_DEFAULT}`
  }),
  'max.incremental.fetch.session.cache.slots': int({
    default: 1000,
    min: 0,
    doc: "Maximum number of consumers' incremental fetch sessions; 0 turns them off, and also the cache of sessionless requests. A consumer without a session lists all its partitions in every fetch. Followers' sessions do not count."
  }),
  'auto.create.topics.enable': boolean({
    default: true,
    doc: 'Whether a missing topic is created when a client requests its metadata.'
  }),
  'delete.topic.enable': boolean({ default: true, doc: 'Whether topics may be deleted.' }),
  'delete.topic.retention.ms': optional(
    long({
      default: 0,
      min: 0,
      max: 100 * 365 * 86_400_000,
      dynamic: 'cluster',
      doc: 'How long a deleted topic can be undeleted. 0: it is erased at once. If not set: 24 hours in a cluster that was created at metadata.version 29 or later, otherwise 0. Requires metadata.version 29.'
    })
  )
} as const
