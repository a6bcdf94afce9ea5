// The harmful changes that a run can draw. They come from the documented settings of each client library and of the
// broker, not from the diagnosis. None is an address, and with each of them the client still connects to a broker.
import type { ClientSpec } from '../scenario.ts'

export type Library = ClientSpec['type']
/** Fields of a ClientSpec. Those that are objects are merged with the client's own. */
export type Patch = Readonly<Record<string, unknown>>

/** What a workload must do to meet a setting. It does so before the change too. */
export interface Workload {
  readonly writer?: Patch
  readonly reader?: Patch
  /** Adds an unchanged second instance of the changed client, with these differences. */
  readonly peer?: Patch
  /** The group's offsets are deleted while its consumer restarts, as if they had expired. */
  readonly losesOffsets?: boolean
  /** The consumer restarts after a change that only affects new members. */
  readonly rejoins?: boolean
  /** The run has a broker of its own, because the change affects all clients, or leaves the broker no client id. */
  readonly isAlone?: boolean
  /** The client may give up on a request without a trace at the broker, which responds as fast as before. */
  readonly mayBeUnseen?: boolean
}

export interface Change {
  /** A library; a topic or broker setting; or the quota of the client `writer` or `reader`. */
  readonly target: Library | 'topic' | 'broker' | 'writer-quota' | 'reader-quota'
  /** The field of the ClientSpec that has the setting, or the option of `streambus quota set`. */
  readonly field: string
  readonly setting: string
  /** A run draws one of them. */
  readonly values: readonly unknown[]
  readonly workload: Workload
}

/** `setting` may begin with a field of the ClientSpec and a colon. The default field is `config`. */
type Row = readonly [setting: string, values: readonly unknown[], workload?: Workload]

function changesOf(target: Change['target'], rows: readonly Row[]): Change[] {
  return rows.map(([name, values, workload = {}]) => {
    const [setting = '', field = 'config'] = name.split(':').reverse()
    return { target, field, setting, values, workload }
  })
}

const login = { user: 'app', password: 'the-password' }
const LOGINS: Workload = { writer: { login }, reader: { login } }
const ALONE: Workload = { isAlone: true }
const UNSEEN: Workload = { mayBeUnseen: true }
const TRANSACTIONS: Workload = { writer: { transaction: { id: 'tx' } } }
const LONG_TRANSACTIONS: Workload = { writer: { transaction: { id: 'tx', openSeconds: 4 }, everySeconds: 5 } }
const longTransactionsWith = (config: Patch): Workload => ({ ...LONG_TRANSACTIONS, reader: { config } })
const readerWith = (config: Patch): Workload => ({ reader: { config } })

const CREDENTIALS: readonly Row[] = [
  ['login:password', ['the-old-password'], LOGINS],
  ['login:user', ['removed'], LOGINS],
  ['login:mechanism', ['PLAIN', 'SCRAM-SHA-512'], LOGINS]
]
const SHARED_TRANSACTIONAL_ID: Row = [
  'transaction:id',
  ['peer-tx'],
  { ...TRANSACTIONS, peer: { transaction: { id: 'peer-tx' } } }
]

const unusedLogin = { config: { 'sasl.mechanism': 'PLAIN', 'sasl.username': 'app', 'sasl.password': 'the-password' } }
const LIBRDKAFKA: readonly Row[] = [
  ...CREDENTIALS,
  ['security.protocol', ['SSL'], ALONE],
  ['security.protocol', ['PLAINTEXT'], LOGINS],
  ['connections.max.idle.ms', [10, 300]]
]

const LIBRDKAFKA_PRODUCER: readonly Row[] = [
  ...LIBRDKAFKA,
  SHARED_TRANSACTIONAL_ID,
  ['security.protocol', ['SASL_PLAINTEXT'], { writer: unusedLogin }],
  ['acks', [2, 3]],
  ['request.timeout.ms', [1]],
  ['socket.timeout.ms', [10]],
  ['delivery.timeout.ms', [6, 10], UNSEEN],
  ['linger.ms', [3_000, 8_000]],
  ['message.max.bytes', [1_000]],
  ['queue.buffering.max.messages', [1]],
  ['compression.type', ['snappy', 'lz4', 'zstd']],
  ['transaction.timeout.ms', [3_600_000], TRANSACTIONS],
  ['transaction.timeout.ms', [1_500], LONG_TRANSACTIONS]
]

const CONSUMER_PROTOCOL = readerWith({ 'group.protocol': 'consumer' })
const LIBRDKAFKA_CONSUMER: readonly Row[] = [
  ...LIBRDKAFKA,
  ['security.protocol', ['SASL_PLAINTEXT'], { reader: unusedLogin }],
  ['session.timeout.ms', [1_000, 4_000]],
  ['session.timeout.ms', [3_600_000], readerWith({ 'max.poll.interval.ms': 3_600_000 })],
  ['heartbeat.interval.ms', [10_000, 60_000], readerWith({ 'session.timeout.ms': 6_000 })],
  [
    'max.poll.interval.ms',
    [6_000],
    { writer: { records: 1, everySeconds: 9 }, reader: { recordMs: 7_500, config: { 'session.timeout.ms': 6_000 } } }
  ],
  ['fetch.min.bytes', [1_000_000], readerWith({ 'fetch.wait.max.ms': 8_000 })],
  ['fetch.wait.max.ms', [8_000, 50_000], readerWith({ 'fetch.min.bytes': 1_000_000 })],
  ['max.partition.fetch.bytes', [1, 100]],
  ['partition.assignment.strategy', ['cooperative-sticky'], { peer: {} }],
  ['group.instance.id', ['one'], { peer: { config: { 'group.instance.id': 'one' } } }],
  ['group.remote.assignor', ['sticky'], CONSUMER_PROTOCOL],
  ['group.protocol.type', ['connect'], { peer: {} }],
  ['isolation.level', ['read_committed'], longTransactionsWith({ 'isolation.level': 'read_uncommitted' })],
  ['auto.offset.reset', ['error'], { losesOffsets: true }],
  ['enable.auto.commit', [false]]
]

const KAFKAJS: readonly Row[] = [
  ...CREDENTIALS,
  ['client:ssl', [true], ALONE],
  ['client:requestTimeout', [1, 3], UNSEEN]
]

const KAFKAJS_PRODUCER: readonly Row[] = [
  ...KAFKAJS,
  SHARED_TRANSACTIONAL_ID,
  ['send:acks', [2, 3]],
  ['send:timeout', [1]],
  ['transactionTimeout', [3_600_000], TRANSACTIONS],
  ['transactionTimeout', [1_500], LONG_TRANSACTIONS]
]

const KAFKAJS_CONSUMER: readonly Row[] = [
  ...KAFKAJS,
  ['client:requestTimeout', [500, 2_000]],
  ['sessionTimeout', [4_000, 3_600_000]],
  ['heartbeatInterval', [9_900], readerWith({ sessionTimeout: 10_000 })],
  ['rebalanceTimeout', [1, 100], { peer: {} }],
  ['minBytes', [1_000_000]],
  ['maxWaitTimeInMs', [8_000, 40_000], readerWith({ minBytes: 1_000_000, maxWaitTimeInMs: 200 })],
  ['maxBytesPerPartition', [1, 100]],
  ['maxBytes', [1, 100]],
  ['readUncommitted', [false], longTransactionsWith({ readUncommitted: true })]
]

const PLATFORMATIC_CONSUMER: readonly Row[] = [
  ...CREDENTIALS,
  ['tls', [{}], ALONE],
  ['requestTimeout', [3, 500]],
  ['sessionTimeout', [4_000]],
  ['sessionTimeout', [3_600_000], readerWith({ rebalanceTimeout: 3_600_000 })],
  ['minBytes', [1_000_000], readerWith({ maxWaitTime: 5_000 })],
  ['maxWaitTime', [8_000, 40_000], readerWith({ minBytes: 1_000_000, maxWaitTime: 200 })],
  ['maxBytes', [1, 100]],
  ['protocols', [[{ name: 'range', version: 1 }]], { peer: {} }],
  ['groupInstanceId', ['one'], { peer: { config: { groupInstanceId: 'one' } } }],
  ['groupRemoteAssignor', ['sticky'], readerWith({ groupProtocol: 'consumer' })],
  ['isolationLevel', [1], longTransactionsWith({ isolationLevel: 0 })],
  ['consume:fallbackMode', ['fail'], { losesOffsets: true }],
  ['consume:autocommit', [false]]
]

const KAFKA_PYTHON_CONSUMER: readonly Row[] = [
  ...CREDENTIALS,
  ['security_protocol', ['SSL'], ALONE],
  ['security_protocol', ['PLAINTEXT'], LOGINS],
  ['api_version', ['0.9', '0.10.1', '0.11']],
  ['request_timeout_ms', [600, 2_000]],
  ['session_timeout_ms', [4_000, 3_600_000]],
  ['max_poll_interval_ms', [100, 500]],
  ['fetch_min_bytes', [1_000_000], readerWith({ fetch_max_wait_ms: 8_000 })],
  ['fetch_max_wait_ms', [8_000, 20_000], readerWith({ fetch_min_bytes: 1_000_000 })],
  ['max_partition_fetch_bytes', [1, 100]],
  ['receive_message_max_bytes', [2_000]],
  ['group_instance_id', ['one'], { peer: { config: { group_instance_id: 'one' } } }],
  ['isolation_level', ['read_committed'], LONG_TRANSACTIONS],
  ['auto_offset_reset', ['none'], { losesOffsets: true }]
]

const TOPIC: readonly Row[] = [
  ['max.message.bytes', [100, 1_000]],
  ['min.insync.replicas', [4]],
  ['cleanup.policy', ['compact'], { writer: { key: null } }],
  ['compression.type', ['snappy', 'lz4', 'zstd']],
  ['message.timestamp.before.max.ms', [0]],
  ['retention.ms', [1]],
  ['streambus.value.schema.validation', ['id']],
  ['confluent.key.schema.validation', [true]]
]

const BROKER: readonly Row[] = [
  ['message.max.bytes', [500, 1_000], ALONE],
  ['log.cleanup.policy', ['compact'], { ...ALONE, writer: { key: null } }],
  ['log.message.timestamp.before.max.ms', [0], ALONE],
  ['group.min.session.timeout.ms', [120_000], { ...ALONE, rejoins: true }],
  ['group.max.session.timeout.ms', [10_000], { ...ALONE, rejoins: true }],
  ['group.initial.rebalance.delay.ms', [300_000], { ...ALONE, rejoins: true }]
]

export const CHANGES: readonly Change[] = [
  ...changesOf('librdkafka-producer', LIBRDKAFKA_PRODUCER),
  ...changesOf('librdkafka-consumer', LIBRDKAFKA_CONSUMER),
  ...changesOf('kafkajs-producer', KAFKAJS_PRODUCER),
  ...changesOf('kafkajs-consumer', KAFKAJS_CONSUMER),
  ...changesOf('platformatic-consumer', PLATFORMATIC_CONSUMER),
  ...changesOf('kafka-python-consumer', KAFKA_PYTHON_CONSUMER),
  ...changesOf('topic', TOPIC),
  ...changesOf('broker', BROKER),
  ...changesOf('writer-quota', [['produce:producer_byte_rate', [100, 500]]]),
  ...changesOf('reader-quota', [['fetch:consumer_byte_rate', [100, 500]]])
]
