// What each Kafka error means for the client that keeps getting it: the cause to report, and the next step.
import { type ErrorName, Errors } from '@streambus/protocol/errors'
import type { SymptomKind } from './client-facts.ts'

/** `answer` is a normal response, such as "the topic already exists". No client suffers from it. */
type Kind = SymptomKind | 'answer'

export interface ErrorMeaning {
  readonly kind: Kind
  /** Healthy clients get this error too, and their retry succeeds. It counts only if the retries fail as well. */
  readonly needsRetry: boolean
  /** A whole sentence; empty for an unknown error. */
  readonly meaning: string
  readonly next: string
}

type Row = readonly [errors: readonly ErrorName[], kind: Kind, next: string, needsRetry?: boolean]

const SEE_CLIENT_LOG = "The client's log has the details of the error."
const SEE_HEALTH = 'Run `streambus cluster health`, and read the logs of the brokers that return the error.'
const CLOCK = "Check the producer's clock, and that its timestamps are in milliseconds."
const NEW_GROUP = 'A new group with auto.offset.reset=latest skips the existing records.'
const NOT_WRITTEN = 'The records were not written. Correct the producer, and send them again. Its log has the details.'

/** An error without a row is `requests-failing` if clients retry it, and otherwise `requests-rejected`. */
const ROWS: readonly Row[] = [
  [['REBALANCE_IN_PROGRESS', 'MEMBER_ID_REQUIRED', 'DUPLICATE_SEQUENCE_NUMBER', 'REPLICA_NOT_AVAILABLE'], 'answer', ''],
  [['TOPIC_ALREADY_EXISTS', 'ELECTION_NOT_NEEDED', 'NO_REASSIGNMENT_IN_PROGRESS', 'SECURITY_DISABLED'], 'answer', ''],
  [['RESOURCE_NOT_FOUND', 'TRANSACTIONAL_ID_NOT_FOUND', 'NON_EMPTY_GROUP', 'GROUP_SUBSCRIBED_TO_TOPIC'], 'answer', ''],
  // These are counted as separate symptoms, which also have the user and the throttle time.
  [['SASL_AUTHENTICATION_FAILED', 'THROTTLING_QUOTA_EXCEEDED'], 'answer', ''],
  [
    (Object.keys(Errors) as ErrorName[]).filter(name => name.endsWith('_AUTHORIZATION_FAILED')),
    'authorization-denied',
    'If the client needs the permission, grant it with `streambus acl add`. The log event access_denied has the details.'
  ],
  [['UNSUPPORTED_SASL_MECHANISM'], 'authentication-failing', "Correct the client's sasl.mechanism."],
  [['ILLEGAL_SASL_STATE'], 'wrong-protocol', "Correct the client's security.protocol."],
  [['UNKNOWN_TOPIC_OR_PARTITION'], 'unknown-topic', "Correct the client's configuration, or create the topic."],
  [
    ['UNKNOWN_TOPIC_ID'],
    'requests-rejected',
    'The client uses a topic that was deleted. If the topic exists again, restart the client. A consumer with auto.offset.reset=latest then skips the records that were written in the meantime.',
    true
  ],
  [
    ['PRODUCER_FENCED', 'INVALID_PRODUCER_EPOCH'],
    'producer-fenced',
    'Give each producer instance its own transactional.id, and end each transaction within transaction.timeout.ms.'
  ],
  [['INVALID_REPLICATION_FACTOR'], 'requests-rejected', 'Ask for no more replicas than the cluster has brokers.'],
  [
    ['MESSAGE_TOO_LARGE'],
    'records-rejected',
    "Send smaller records or batches, or raise the topic's max.message.bytes."
  ],
  [['RECORD_LIST_TOO_LARGE'], 'records-rejected', "Send smaller batches, or raise the topic's segment.bytes."],
  [['INVALID_TIMESTAMP'], 'records-rejected', CLOCK],
  [['INVALID_RECORD'], 'records-rejected', NOT_WRITTEN],
  [['INVALID_REQUIRED_ACKS'], 'records-rejected', "Set the producer's acks to all."],
  [['INVALID_TOPIC_EXCEPTION'], 'records-rejected', "Correct the topic name in the client's configuration."],
  [['UNSUPPORTED_COMPRESSION_TYPE'], 'records-rejected', 'Upgrade the client, or use another compression.type.'],
  [['CORRUPT_MESSAGE', 'INVALID_TXN_STATE'], 'records-rejected', NOT_WRITTEN],
  [['OUT_OF_ORDER_SEQUENCE_NUMBER', 'UNKNOWN_PRODUCER_ID'], 'records-rejected', NOT_WRITTEN],
  [
    ['INCONSISTENT_GROUP_PROTOCOL'],
    'requests-rejected',
    `Give all members one assignor in common (partition.assignment.strategy), or give other applications their own group.id. ${NEW_GROUP}`
  ],
  [
    ['INVALID_SESSION_TIMEOUT'],
    'requests-rejected',
    "Set session.timeout.ms between the broker's group.min.session.timeout.ms and group.max.session.timeout.ms."
  ],
  [['UNSUPPORTED_ASSIGNOR'], 'requests-rejected', 'Set group.remote.assignor to uniform or range.'],
  [['INVALID_GROUP_ID', 'GROUP_ID_NOT_FOUND'], 'requests-rejected', 'Check group.id, and the type of that group.'],
  [
    ['GROUP_MAX_SIZE_REACHED'],
    'requests-rejected',
    "Run fewer consumers, or raise the broker's limit on the group's size."
  ],
  [
    ['FENCED_INSTANCE_ID', 'UNRELEASED_INSTANCE_ID'],
    'requests-rejected',
    'Give each consumer its own group.instance.id.'
  ],
  [
    ['UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION', 'FENCED_MEMBER_EPOCH', 'STALE_MEMBER_EPOCH'],
    'requests-rejected',
    `A member must poll within max.poll.interval.ms. A consumer that assigns partitions itself needs a group.id without members. ${NEW_GROUP}`,
    true
  ],
  [
    ['OFFSET_METADATA_TOO_LARGE', 'INVALID_COMMIT_OFFSET_SIZE'],
    'requests-rejected',
    "Commit less metadata, or raise the broker's offset.metadata.max.bytes."
  ],
  [
    ['OFFSET_OUT_OF_RANGE'],
    'requests-rejected',
    "The consumer's offset is not in the log. With auto.offset.reset=earliest, it continues at the oldest record that remains; latest skips all remaining records.",
    true
  ],
  [
    ['INVALID_TRANSACTION_TIMEOUT'],
    'requests-rejected',
    "Lower the producer's transaction.timeout.ms, or raise the broker's transaction.max.timeout.ms."
  ],
  [
    ['INVALID_RECORD_STATE'],
    'requests-rejected',
    "The job's lock had expired, so the job runs again. Look for a handler that blocks the event loop, which stops the renewal of locks, or lengthen the lock."
  ],
  [['FETCH_SESSION_ID_NOT_FOUND', 'INVALID_FETCH_SESSION_EPOCH'], 'requests-rejected', SEE_CLIENT_LOG, true],
  [['LISTENER_NOT_FOUND'], 'requests-failing', 'Give the listener the same name on all brokers.', true],
  [['UNKNOWN_SERVER_ERROR'], 'requests-failing', "Read the broker's log."],
  [
    ['KAFKA_STORAGE_ERROR'],
    'requests-failing',
    "Read the broker's log, and check its disk and its limit on open files.",
    true
  ],
  [['BROKER_NOT_AVAILABLE'], 'requests-failing', SEE_HEALTH]
]

const SMALLER = 'Send smaller records or batches, or raise'
const OLD_RECORDS = `${CLOCK} If the records are that old, raise message.timestamp.before.max.ms of the topic. Retention deletes records by their timestamps.`

/** The next step for a setting that a request has run into, if the step for the error is not specific enough. */
const LIMIT_STEPS: Readonly<Record<string, string>> = {
  'max.message.bytes': `${SMALLER} max.message.bytes of the topic (\`streambus topic alter\`).`,
  'message.max.bytes': `${SMALLER} the limit for this topic alone: set its max.message.bytes (\`streambus topic alter\`).`,
  'message.max.unpacked.bytes': `${SMALLER} message.max.unpacked.bytes of the brokers.`,
  'socket.request.max.bytes': `${SMALLER} socket.request.max.bytes of the brokers.`,
  'message.timestamp.before.max.ms': OLD_RECORDS,
  'log.message.timestamp.before.max.ms': OLD_RECORDS,
  'cleanup.policy': 'Give every record a key, or write to a topic that is not compacted.',
  'log.cleanup.policy': 'Give every record a key, or write to a topic that is not compacted.',
  'group.min.session.timeout.ms': "Raise the consumer's session.timeout.ms, or lower group.min.session.timeout.ms.",
  'group.max.session.timeout.ms': "Lower the consumer's session.timeout.ms, or raise group.max.session.timeout.ms."
}

export function stepForLimit(setting: string): string | undefined {
  return Object.hasOwn(LIMIT_STEPS, setting) ? LIMIT_STEPS[setting] : undefined
}

/** The errors with which a broker reports a fault of its own. */
export const BROKER_FAULTS: readonly string[] = ['UNKNOWN_SERVER_ERROR', 'KAFKA_STORAGE_ERROR'] satisfies ErrorName[]

const ROW_BY_ERROR = new Map<string, Row>(ROWS.flatMap(row => row[0].map(name => [name, row] as const)))

/** `name` may also be a text that is no Kafka error, such as the reason for a closed connection. */
export function explainError(name: string): ErrorMeaning {
  const { message: meaning = '', retriable = true } = Object.hasOwn(Errors, name) ? Errors[name as ErrorName] : {}
  const row = ROW_BY_ERROR.get(name)
  if (row !== undefined) return { kind: row[1], needsRetry: row[3] ?? false, meaning, next: row[2] }
  return retriable
    ? { kind: 'requests-failing', needsRetry: true, meaning, next: SEE_HEALTH }
    : { kind: 'requests-rejected', needsRetry: false, meaning, next: SEE_CLIENT_LOG }
}
