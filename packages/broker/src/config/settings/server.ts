// Definitions of the settings for the broker's identity, addresses and connection limits.
import { boolean, int, LONG_MAX, list, long, oneOf, string } from '../setting.ts'

const MIB = 1024 * 1024

/** Identity, addresses and limits of a broker. Kafka's names where the meaning is Kafka's. */
export const SERVER_SETTINGS = {
  'node.id': int({
    default: 0,
    min: 0,
    doc: 'Id of this broker, which the first start writes into log.dirs. Not given: the one that is there; a new broker gets the next free one of the cluster that it joins.'
  }),
  'cluster.id': string({
    default: '',
    pattern: /^[A-Za-z0-9_-]*$/,
    allowed: 'letters, digits, "_" and "-"',
    doc: 'Identity of the cluster. Empty: the one found in log.dirs, or a random one at the first start.'
  }),
  'broker.rack': string({
    default: '',
    doc: 'Rack or availability zone of this broker, as clients see it. Replicas and metadata voters are spread over racks. Empty: none.'
  }),
  environment: string({ default: 'development', doc: 'Name of the environment, for logs, health and metrics.' }),
  listeners: list({
    default: ['PLAINTEXT://127.0.0.1:9092'],
    doc: 'Addresses to listen on, NAME://host:port. An empty host is every interface, of IPv6 and IPv4; port 0 is a free port.'
  }),
  'advertised.listeners': list({
    default: [],
    doc: 'Addresses that the broker tells clients to connect to, NAME://host:port for each listener. Empty: those of listeners; for a listener on every interface, the address that the client has reached.'
  }),
  'listener.security.protocol.map': list({
    default: ['PLAINTEXT:PLAINTEXT'],
    doc: 'Protocol of each listener name, NAME:PROTOCOL: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Names that are protocols need no entry.'
  }),
  'admin.listener': string({
    default: '127.0.0.1:8080',
    doc: 'Address of metrics, health and admin API, host:port; https://host:port with TLS. An empty host is every interface; "none" turns them off; port 0 is a free port.'
  }),
  'schema.registry.listener': string({
    default: '127.0.0.1:8081',
    doc: 'Address of the schema registry, host:port or https://host:port, for clients that expect it on a port of its own; the admin port serves it, too. An empty host is every interface; "none" leaves it to the admin port; port 0 is a free port. If another program has the port, a broker that was not given this setting starts without it.'
  }),
  'cluster.listener': string({
    default: 'auto',
    doc: 'Address for the other brokers of the cluster, host:port; an empty host is every interface. "none": this broker stays alone. "auto": the port above that of the first listener, 9093 as shipped, on the same interface; without it if another program has the port, or if clients have to say who they are.'
  }),
  'cluster.advertised.listener': string({
    default: '',
    doc: 'Address that the other brokers are told to connect to, host:port. Empty: that of cluster.listener; on every interface, the first address of this machine.'
  }),
  'cluster.ssl.ca.location': string({
    default: '',
    doc: 'PEM file with the certificate of the authority of this cluster, the same on each broker. With it brokers speak TLS with each other, and each makes and renews its own certificate.'
  }),
  'cluster.ssl.ca.key.location': string({
    default: '',
    doc: 'PEM file with the private key of cluster.ssl.ca.location.'
  }),
  'cluster.join': list({
    default: [],
    doc: 'Addresses (cluster.listener) of brokers whose cluster a new broker joins, host:port. The list may include this broker, and its order may differ between brokers. If no listed broker belongs to a cluster, exactly one creates it, once all have responded.'
  }),
  'cluster.voters.lost': list({
    default: [],
    doc: 'Ids (directory.id in meta.properties) of log directories whose brokers voted on the metadata and are lost for good. When all other voters are among them, this broker goes on alone, with what it knows; they must never start again on their old data.'
  }),
  'broker.session.timeout.ms': int({
    default: 1_500,
    min: 200,
    doc: 'How long a broker may be silent before others lead its partitions. One whose process has ended is noticed at once.'
  }),
  // An idle follower fetches twice a second, so a lower limit would remove healthy ones.
  'replica.lag.time.max.ms': long({
    default: 30_000,
    min: 1_000,
    dynamic: 'cluster',
    doc: 'A follower that has not caught up with its leader for this long is removed from the ISR.'
  }),
  'auto.leader.rebalance.enable': boolean({
    default: true,
    dynamic: 'cluster',
    doc: 'Whether the first replica of a partition leads again once it is back and in sync. That spreads the leaders as they were placed.'
  }),
  'leader.imbalance.check.interval.seconds': long({
    default: 3,
    min: 1,
    max: 86_400,
    dynamic: 'cluster',
    doc: 'How often the broker that leads the metadata looks for such replicas. One leads again when it was in sync at two looks in a row and its broker has been back for 12 s: clients that could not reach it wait before they try again.'
  }),
  'follower.replication.throttled.rate': long({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster',
    doc: 'Bytes per second that this broker copies of partitions that are being moved to it. What it follows otherwise is not limited.'
  }),
  'leader.replication.throttled.rate': long({
    default: LONG_MAX,
    min: 1,
    dynamic: 'cluster',
    doc: 'No effect: the broker that a partition moves to keeps the limit.'
  }),
  'log.level': oneOf({
    values: ['debug', 'info', 'warn', 'error', 'fatal'],
    default: 'info',
    doc: 'Lowest level of log lines that are written. STREAMBUS_DEBUG=true in the environment means debug. The admin port can change it at run time.'
  }),
  'log.format': oneOf({
    values: ['auto', 'json', 'text'],
    default: 'auto',
    doc: 'How log lines are written: json for machines, text for people. auto is text at a terminal, json elsewhere.'
  }),
  // Kafka has no limit here; a broker that nobody configured must not fall to a loop that opens connections.
  'max.connections': int({
    default: 10_000,
    min: 1,
    doc: 'Client connections of each listener; fewer if the descriptor limit of the process does not allow so many.'
  }),
  'max.connections.per.ip': int({ default: 10_000, min: 1, doc: 'Client connections from one address.' }),
  'connections.max.idle.ms': long({
    default: 600_000,
    min: 1_000,
    doc: 'A connection without requests is closed after this time. Clients give up idle ones after 9 minutes.'
  }),
  'request.stall.ms': long({
    default: 30_000,
    min: 100,
    max: 3_600_000,
    doc: 'A connection that has sent part of a request and then nothing more is closed after this time.'
  }),
  'shutdown.grace.ms': long({
    default: 5_000,
    min: 0,
    max: 600_000,
    doc: 'How long a stop waits for clients to take their answers.'
  }),
  'socket.request.max.bytes': int({
    default: 100 * MIB,
    min: 1024,
    doc: 'Largest request. The broker closes the connection of a larger one.'
  }),
  'queued.max.requests': int({
    default: 500,
    min: 1,
    doc: 'Unanswered requests of one connection at which the broker stops reading from it.'
  }),
  'queued.max.request.bytes': long({
    default: 256 * MIB,
    min: MIB,
    doc: 'Memory for incoming requests of all connections. When it is used up, connections wait their turn.'
  }),
  'fetch.max.bytes': int({
    default: 55 * MIB,
    min: 1024,
    doc: 'Most bytes of records in one answer to a fetch, whatever the client asks for.'
  }),
  'output.bytes.max': long({
    default: 256 * MIB,
    min: MIB,
    doc: 'Memory for answers that clients have not taken yet. When it is used up, the broker disconnects the slowest reader.'
  }),
  'max.incremental.fetch.session.cache.slots': int({
    default: 1000,
    min: 0,
    doc: 'No effect: every fetch is answered in full, without incremental sessions.'
  }),
  'auto.create.topics.enable': boolean({
    default: true,
    doc: 'Whether a topic is created when a client asks for its metadata.'
  }),
  'delete.topic.enable': boolean({ default: true, doc: 'Whether topics may be deleted.' })
} as const
