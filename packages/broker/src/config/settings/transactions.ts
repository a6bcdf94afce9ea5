// Definitions of the settings for transactions.
import { int, optional } from '../setting.ts'

const MINUTE_MS = 60_000

/** Except for the limit on ids, these are Kafka's settings. In Kafka, `transaction.version` is a feature level. */
export const TRANSACTION_SETTINGS = {
  'transaction.version': int({
    default: 2,
    min: 0,
    max: 2,
    dynamic: 'cluster',
    doc:
      'Transaction protocol version advertised to producers. Version 2 (KIP-890) bumps the epoch for each ' +
      'transaction and needs fewer requests; the older protocol is always supported. A cluster-wide level set ' +
      'with `streambus feature set` or `kafka-features` overrides this setting.'
  }),
  'transaction.max.timeout.ms': int({
    default: 15 * MINUTE_MS,
    min: 1,
    doc: 'Maximum transaction timeout that a producer may request. An open transaction is aborted when its timeout expires.'
  }),
  'transactional.id.expiration.ms': int({
    default: 7 * 24 * 60 * MINUTE_MS,
    min: 1,
    doc: 'How long a transactional id is retained after its last transaction.'
  }),
  'coordinator.id.count.max': optional(
    int({
      default: 1,
      min: 1,
      dynamic: 'cluster',
      doc: "Maximum number of groups, and of transactional ids, that a broker coordinates. Clients with a new id wait until others expire. Unset: one for each 16 KiB of Node's heap limit."
    })
  ),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int({
    default: 60 * MINUTE_MS,
    min: 1,
    doc: 'How often the coordinator removes expired transactional ids.'
  }),
  'transaction.state.log.num.partitions': int({
    default: 50,
    min: 1,
    doc: "Partition count of __transaction_state at creation. The leader of a transactional id's partition is its coordinator."
  }),
  'transaction.state.log.replication.factor': int({
    default: -1,
    min: -1,
    max: 32_767,
    doc: 'Replication factor of __transaction_state at creation. -1: default.replication.factor.'
  }),
  'transaction.state.log.segment.bytes': int({
    default: 100 * 1024 * 1024,
    min: 1_048_576,
    doc: 'Segment size of __transaction_state at creation.'
  })
} as const
