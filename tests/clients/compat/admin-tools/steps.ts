// The commands of Kafka's admin tools that are compared, in order, with the differences in docs/COMPATIBILITY.md.
import { FIRST_TIMESTAMP } from './workload.ts'

export interface Step {
  /** A tool and its arguments. SERVER is `--bootstrap-server ADDRESS`, and DIR the cluster's directory. */
  readonly command: string
  /** A read is repeated until both clusters agree, because changes reach the brokers asynchronously. */
  readonly isRead: boolean
  /** The content of DIR/input, with the same placeholders. DIR/rollback has the last rollback plan that was printed. */
  readonly input?: unknown
  /** Output that depends on timing or placement. */
  readonly ignore?: RegExp
  /** Why the results differ. The step fails if they do not. */
  readonly differs?: string
}

type Options = Omit<Step, 'command' | 'isRead'>

const read = (command: string, options: Options = {}): Step => ({ command, isRead: true, ...options })
const change = (command: string, options: Options = {}): Step => ({ command, isRead: false, ...options })

const differs = (reason: string): Options => ({ differs: reason })

const NUMBERS = /\d+/g
const ISR_ORDER = /(?<=Isr: [\d,]*)\d/g
const COORDINATOR = /127\.0\.0\.1:\d+\s+\(\d\)/g

export const SETUP: readonly Step[] = [
  'rf1 --replica-assignment 1,2',
  'rf2 --replica-assignment 1:2,2:3',
  'rf3 --replica-assignment 1:2:3,3:1:2 --config min.insync.replicas=3',
  'large --replica-assignment 1',
  'txn --replica-assignment 1:2:3',
  'compacted --replica-assignment 1:2:3 --config cleanup.policy=compact --config segment.bytes=1048576 ' +
    '--config min.cleanable.dirty.ratio=0.01 --config delete.retention.ms=0'
].map(topic => change(`topics SERVER --create --topic ${topic}`))

const TOPICS = [
  read('topics SERVER --list'),
  read('topics SERVER --list --exclude-internal'),
  read('topics SERVER --describe --topic rf.*', { ignore: ISR_ORDER }),
  read('topics SERVER --describe --topic rf.* --partition-size-limit-per-response 1', { ignore: ISR_ORDER }),
  read('topics SERVER --describe --topics-with-overrides --topic rf.*'),
  read('topics SERVER --describe --at-min-isr-partitions --topic rf.*', { ignore: ISR_ORDER }),
  read('topics SERVER --describe --topic missing'),
  read('topics SERVER --describe --topic-id AAAAAAAAAAAAAAAAAAAAZA'),
  change('topics SERVER --create --topic rf1'),
  change('topics SERVER --create --topic rf1 --if-not-exists'),
  change('topics SERVER --create --topic wide --replication-factor 4'),
  change('topics SERVER --create --topic bad --config retention.ms=soon'),
  change('topics SERVER --create --topic short-lived --partitions 1 --replication-factor 2'),
  change('topics SERVER --alter --topic short-lived --partitions 3'),
  change('topics SERVER --alter --topic short-lived --partitions 2'),
  change('topics SERVER --delete --topic short-lived'),
  change('topics SERVER --delete --topic missing --if-exists')
]

/** Sets `config`, describes the entity and deletes the setting again. */
function configure(entity: string, config: string, options: Options = {}): Step[] {
  const tool = `configs SERVER ${entity}`
  return [
    change(`${tool} --alter --add-config ${config}`, options),
    read(`${tool} --describe`, options),
    change(`${tool} --alter --delete-config ${config.split('=')[0]}`, options)
  ]
}

/** Kafka's controller stores this cluster-wide default by itself. */
const BROKER_DEFAULTS = { ignore: /^ *min\.insync\.replicas=1 .*/gm }
const ERROR_CODE = differs('INVALID_CONFIG instead of INVALID_REQUEST')
const NO_CLIENT_METRICS = differs('no client telemetry')
const NO_IP_QUOTAS = differs('no quotas for IP addresses')

const CONFIGS = [
  ...configure('--topic rf1', 'retention.ms=86400000'),
  ...configure('--topic rf1', 'cleanup.policy=[compact,delete]'),
  ...configure('--broker 2', 'message.max.bytes=2000000'),
  ...configure('--broker 2', 'num.io.threads=9'),
  ...configure('--broker-defaults', 'log.retention.ms=86400000', BROKER_DEFAULTS),
  ...configure('--broker-defaults', 'num.replica.fetchers=2', BROKER_DEFAULTS),
  ...configure('--broker-defaults', 'log.cleaner.threads=2', BROKER_DEFAULTS),
  ...configure('--user alice', 'producer_byte_rate=1000000'),
  ...configure('--user alice --client app', 'request_percentage=50'),
  ...configure('--user-defaults', 'controller_mutation_rate=1000'),
  ...configure('--client app', 'consumer_byte_rate=1000000'),
  ...configure('--user bob', 'SCRAM-SHA-256=[password=bob-secret]'),
  ...configure('--group live', 'consumer.session.timeout.ms=50000'),
  change('configs SERVER --topic rf1 --alter --add-config no.such.setting=1'),
  change('configs SERVER --broker 2 --alter --add-config num.io.threads=many', ERROR_CODE),
  change('configs SERVER --broker 2 --alter --add-config node.id=7', ERROR_CODE),
  ...['cordoned.log.dirs=DIR/2a', 'max.connection.creation.rate=1000', 'max.connections.per.ip=1000'].flatMap(
    config => [
      change(`configs SERVER --broker 2 --alter --add-config ${config}`, differs('not supported at run time')),
      change(`configs SERVER --broker 2 --alter --delete-config ${config.split('=')[0]}`)
    ]
  ),
  read('configs SERVER --topic rf1 --describe --all', {
    ignore: /^ *(confluent|streambus|flush\.policy|max\.decompressed\.message\.bytes).*| synonyms=.*/gm
  }),
  read('configs SERVER --group live --describe --all', differs('more share group settings, none of streams groups')),
  read('configs SERVER --entity-type topics --describe', differs('internal topics have other overrides')),
  read('configs SERVER --entity-type brokers --describe', BROKER_DEFAULTS),
  read('configs SERVER --entity-type users --describe'),
  read('configs SERVER --entity-type groups --describe'),
  change('configs SERVER --ip 192.0.2.1 --alter --add-config connection_creation_rate=10', NO_IP_QUOTAS),
  read('configs SERVER --entity-type ips --describe', NO_IP_QUOTAS),
  read('configs SERVER --broker-logger 1 --describe', differs('no loggers')),
  read('configs SERVER --entity-type client-metrics --describe'),
  read('client-metrics SERVER --list'),
  change('client-metrics SERVER --alter --name all --metrics org.apache.kafka. --interval 60000', NO_CLIENT_METRICS),
  read('client-metrics SERVER --describe --name all', NO_CLIENT_METRICS),
  change('client-metrics SERVER --delete --name all', NO_CLIENT_METRICS)
]

const ACLS = [
  change('acls SERVER --add --allow-principal User:alice --producer --topic rf1 --transactional-id t --idempotent'),
  change(
    'acls SERVER --add --allow-principal User:bob --consumer --topic rf --group g --resource-pattern-type prefixed'
  ),
  change('acls SERVER --add --deny-principal User:eve --deny-host 192.0.2.1 --operation All --cluster'),
  change('acls SERVER --add --allow-principal User:bob --operation DescribeTokens --user-principal User:alice'),
  read('acls SERVER --list'),
  read('acls SERVER --list --principal User:bob'),
  read('acls SERVER --list --topic rf1 --resource-pattern-type match'),
  change('acls SERVER --remove --force --topic rf1'),
  read('acls SERVER --list')
]

const CONSUME = 'console-consumer SERVER --topic rf3 --from-beginning --max-messages 20 --timeout-ms 30000'
const RESET = 'consumer-groups SERVER --reset-offsets --group classic --topic rf3'
const GROUPS = [
  change(`${CONSUME} --group classic`),
  change(`${CONSUME} --group modern --command-property group.protocol=consumer`),
  read('groups SERVER --list'),
  read('groups SERVER --list --consumer'),
  read('groups SERVER --list --group-type classic'),
  read('groups SERVER --list --share'),
  read('consumer-groups SERVER --list --state --type'),
  read('consumer-groups SERVER --list --state stable'),
  read('consumer-groups SERVER --describe --all-groups'),
  read('consumer-groups SERVER --describe --all-groups --offsets --verbose'),
  read('consumer-groups SERVER --describe --all-groups --members --verbose'),
  read('consumer-groups SERVER --describe --all-groups --state', { ignore: COORDINATOR }),
  read('consumer-groups SERVER --describe --group modern --state --verbose', {
    ignore: COORDINATOR,
    differs: 'group epochs start one lower'
  }),
  read('consumer-groups SERVER --describe --group missing'),
  ...['--to-earliest', '--to-latest', '--to-current', '--to-offset 3', '--shift-by -2', '--by-duration PT2H'].map(to =>
    read(`${RESET} ${to} --dry-run`)
  ),
  read(`${RESET} --to-datetime ${new Date(FIRST_TIMESTAMP + 5000).toISOString()} --dry-run --export`),
  change(`${RESET} --from-file DIR/input --execute`, { input: 'rf3,0,4\nrf3,1,5\n' }),
  change('consumer-groups SERVER --reset-offsets --group live --all-topics --to-earliest --execute'),
  change('consumer-groups SERVER --delete-offsets --group classic --topic rf3:0'),
  change('consumer-groups SERVER --delete-offsets --group live --topic rf2'),
  read('consumer-groups SERVER --describe --group classic'),
  read('consumer-groups SERVER --validate-regex rf.*'),
  change('consumer-groups SERVER --delete --group modern'),
  change('consumer-groups SERVER --delete --group live'),
  change('consumer-groups SERVER --delete --group missing')
]

const TIMES = ['earliest', 'latest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload']
const RECORDS = [
  change('delete-records SERVER --offset-json-file DIR/input', {
    input: { version: 1, partitions: [3, 99].map((offset, partition) => ({ topic: 'rf2', partition, offset })) }
  }),
  ...[...TIMES, FIRST_TIMESTAMP + 5000].map(time => read(`get-offsets SERVER --topic rf.* --time ${time}`))
]

const PARTITION = '--topic txn --partition 0'
const TRANSACTIONS = [
  read('transactions SERVER list', { ignore: NUMBERS }),
  read('transactions SERVER list --duration-filter 1 --transactional-id-pattern txn-o.*', { ignore: NUMBERS }),
  read('transactions SERVER describe --transactional-id txn-open', { ignore: NUMBERS }),
  read('transactions SERVER describe --transactional-id missing'),
  ...['', ' --broker-id 2'].map(broker =>
    read(`transactions SERVER describe-producers ${PARTITION}${broker}`, { ignore: /^\d+/gm })
  ),
  read('transactions SERVER describe-producers --topic rf1 --partition 0 --broker-id 3'),
  ...[1, 2, 3].map(id => read(`transactions SERVER find-hanging --broker-id ${id} --max-transaction-timeout 0`)),
  read('transactions SERVER find-hanging --topic txn'),
  change(`transactions SERVER abort ${PARTITION} --start-offset 4`),
  change('transactions SERVER forceTerminateTransaction --transactionalId txn-open'),
  read('transactions SERVER list', { ignore: NUMBERS })
]

const REASSIGN = 'reassign-partitions SERVER --reassignment-json-file DIR/input'
const plan = (replicas: number[], dirs?: string[]): Options => ({
  input: { version: 1, partitions: [{ topic: 'rf2', partition: 0, replicas, log_dirs: dirs }] },
  // The rollback plan names the directories that the brokers chose.
  ignore: /(?<=DIRECTORY\/\d)[ab]/g
})
const LOG_DIRS = 'log-dirs SERVER --describe --topic-list rf2'
/** Kafka lists the directories in no particular order. */
const EMPTY_DIRECTORIES = /,?\{"partitions":\[\],[^}]*\},?/g
const SLOW_MOVE: Options = {
  ...plan([]),
  input: { version: 1, partitions: [{ topic: 'large', partition: 0, replicas: [2] }] }
}
const REASSIGNMENTS = [
  read('reassign-partitions SERVER --generate --topics-to-move-json-file DIR/input --broker-list 1,2,3', {
    input: { version: 1, topics: [{ topic: 'rf2' }] },
    ignore: /(?<=DIRECTORY\/\d)[ab]|(?<=Proposed.*\n).*/g
  }),
  change(`${REASSIGN} --execute --throttle 10000000`, plan([1, 3])),
  read(`${REASSIGN} --verify --preserve-throttles`, plan([1, 3])),
  read('configs SERVER --topic rf2 --describe'),
  read(`${REASSIGN} --verify`, plan([1, 3])),
  read('reassign-partitions SERVER --list'),
  change(`${REASSIGN} --execute --throttle 1000`, SLOW_MOVE),
  read('reassign-partitions SERVER --list'),
  read(`${REASSIGN} --verify`, SLOW_MOVE),
  change(`${REASSIGN} --execute --additional --throttle 2000`, SLOW_MOVE),
  change(`${REASSIGN} --cancel`, SLOW_MOVE),
  read('topics SERVER --describe --topic large'),
  change(`${REASSIGN} --execute`, plan([1, 9])),
  change(`${REASSIGN} --execute --disallow-replication-factor-change`, {
    ...plan([1, 2, 3]),
    ignore: /(?<=DIRECTORY\/\d)[ab]|(?<=^rf2-0:).*/gm
  }),
  ...[plan([1, 3], ['DIR/1a', 'DIR/3a']), plan([1, 2], ['DIR/1b', 'DIR/2b']), plan([1, 2], ['DIR/1a', 'any'])].flatMap(
    moved => [
      change(`${REASSIGN} --execute --replica-alter-log-dirs-throttle 10000000`, moved),
      read(`${REASSIGN} --verify`, moved)
    ]
  ),
  change(`${REASSIGN} --execute`, plan([3, 1], ['DIR/3b', 'DIR/1b'])),
  read(`${REASSIGN} --verify`, plan([3, 1], ['DIR/3b', 'DIR/1b'])),
  change('reassign-partitions SERVER --reassignment-json-file DIR/rollback --execute', plan([])),
  read(`${REASSIGN} --verify`, plan([1, 2], ['DIR/1a', 'DIR/2b'])),
  change(`${REASSIGN} --execute`, plan([1, 2], ['DIR/missing', 'any'])),
  // Broker 3 copies a log with compaction gaps, for verify-log.
  ...[
    [1, 2],
    [1, 2, 3]
  ].flatMap(replicas => {
    const options = { ...plan([]), input: { version: 1, partitions: [{ topic: 'compacted', partition: 0, replicas }] } }
    return [change(`${REASSIGN} --execute`, options), read(`${REASSIGN} --verify`, options)]
  }),
  read('dump-log --deep-iteration --print-data-log --files DIR/1a/rf2-0/00000000000000000000.log'),
  read(`${LOG_DIRS} --broker-list 1`, { ignore: EMPTY_DIRECTORIES }),
  read(`${LOG_DIRS} --broker-list 9`),
  change(`${REASSIGN} --execute`, plan([2, 1])),
  read(`${REASSIGN} --verify`, plan([2, 1])),
  change('leader-election SERVER --election-type preferred --topic rf2 --partition 0'),
  change('leader-election SERVER --election-type preferred --all-topic-partitions'),
  change('leader-election SERVER --election-type unclean --path-to-json-file DIR/input', {
    input: { partitions: [{ topic: 'rf1', partition: 0 }] }
  }),
  change('leader-election SERVER --election-type preferred --topic missing --partition 0')
]

const OTHER_FEATURES = differs('only metadata.version and transaction.version can be changed')
const CLUSTER = [
  read('cluster cluster-id SERVER'),
  read('cluster list-endpoints SERVER', { ignore: /\d{4,5}/g }),
  change('cluster unregister SERVER --id 9'),
  read('broker-api-versions SERVER', differs('other APIs and versions')),
  read('metadata-quorum SERVER describe --status', { ignore: /(?<=^ClusterId:|^CurrentVoters:).*|\d+/gm }),
  read('metadata-quorum SERVER describe --replication', { ignore: /\b\d+\b/g }),
  change(
    'metadata-quorum SERVER remove-controller --controller-id 9 --controller-directory-id AAAAAAAAAAAAAAAAAAAAZA',
    differs('the Kafka cluster has a static quorum')
  ),
  change('metadata-quorum SERVER --command-config DIR/input add-controller', {
    input: [
      'process.roles=controller',
      'node.id=2',
      'log.dirs=DIR/2a',
      'controller.listener.names=CONTROLLER',
      'listeners=CONTROLLER://ADDRESS'
    ].join('\n'),
    differs: "the tool cannot read StreamBus's meta.properties"
  }),
  read('features SERVER describe', OTHER_FEATURES),
  read('features SERVER describe --node-id 2', OTHER_FEATURES),
  change('features SERVER downgrade --feature transaction.version=1'),
  change('features SERVER upgrade --feature transaction.version=2'),
  change('features SERVER disable --feature transaction.version --dry-run'),
  change('features SERVER disable --feature group.version --dry-run', OTHER_FEATURES),
  change('features SERVER upgrade --release-version 4.4 --dry-run', OTHER_FEATURES),
  ...[
    '--describe',
    '--create --max-life-time-period -1',
    '--renew --renew-time-period -1 --hmac AAAA',
    '--expire --expiry-time-period -1 --hmac AAAA'
  ].map(action =>
    change(`delegation-tokens SERVER ${action} --command-config DIR/input`, {
      input: '',
      differs: 'no delegation tokens'
    })
  )
]

export const ALL_BROKERS_UP: readonly Step[] = [
  TOPICS,
  CONFIGS,
  ACLS,
  GROUPS,
  RECORDS,
  TRANSACTIONS,
  REASSIGNMENTS,
  CLUSTER
].flat()

export const BROKER_3_DOWN: readonly Step[] = [
  ...['under-replicated', 'under-min-isr', 'unavailable'].map(state =>
    read(`topics SERVER --describe --${state}-partitions --topic rf.*`, { ignore: ISR_ORDER })
  ),
  read('cluster list-endpoints SERVER --include-fenced-brokers', { ignore: /\d{4,5}/g }),
  change('leader-election SERVER --election-type preferred --topic rf3 --partition 1'),
  change(`${REASSIGN} --execute`, plan([2, 3])),
  read('topics SERVER --describe --topic rf2', { ignore: ISR_ORDER }),
  change('cluster unregister SERVER --id 3')
]
