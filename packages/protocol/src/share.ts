// Constants that share consumers and the broker agree on: acknowledge types and the delay header.

/**
 * The values of `acknowledgeTypes` in ShareFetch and ShareAcknowledge. `gap` marks an offset without a record.
 * `unstarted` is a StreamBus extension: a release that does not count as a delivery attempt and causes no backoff.
 * `isolated` is another: the member is about to run the record alone (see `isSuspect` in ShareFetch). It renews the
 * lock, with or without IsRenewAck and share.renew.acknowledge.enable, and may be repeated.
 */
export const AcknowledgeType = {
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  unstarted: 100,
  isolated: 101
} as const
export type AcknowledgeType = (typeof AcknowledgeType)[keyof typeof AcknowledgeType]

/**
 * A record header with a delay in milliseconds, in decimal ASCII, counted from the record's timestamp. It applies in
 * share groups that have `share.delay.enable`.
 */
export const DELAY_HEADER = 'streambus.delay.ms'
/** The maximum delay of a record: seven days. */
export const DELAY_MS_MAX = 604_800_000
/** How far ahead a due time (see ADDED_HEADER) or a retry time may be: 400 days. */
export const DUE_AHEAD_MS_MAX = 34_560_000_000

/** The broker keeps this much of an acknowledgement's error message and stack, in UTF-8. */
export const ERROR_MESSAGE_BYTES_MAX = 1024
export const ERROR_STACK_BYTES_MAX = 4096

/**
 * The header that a redrive (resending records, such as dead letters) adds to each copy. It identifies the original as
 * `topic-partition@offset`. If it occurs more than once, the last is the newest.
 */
export const ORIGIN_HEADER = 'streambus.redriven.from'

/** A record header with the id that the producer or a schedule gave to a job, in UTF-8. */
export const JOB_ID_HEADER = 'streambus.job.id'
/**
 * A record header with the time at which a job was added, in decimal milliseconds since the Unix epoch. The timestamp
 * of such a record is the job's due time, so that retention counts from then.
 */
export const ADDED_HEADER = 'streambus.added.ms'

/** The HTTP gateway adds two headers with this prefix to the first record of a request that has an Idempotency-Key. */
export const IDEMPOTENCY_HEADER_PREFIX = 'streambus.idempotency.'
/** A hash of the key, which the leader indexes like a job id. */
export const IDEMPOTENCY_KEY_HEADER = `${IDEMPOTENCY_HEADER_PREFIX}key`
/** A hash of the request, which shows whether a repeated key is a retry. */
export const IDEMPOTENCY_DIGEST_HEADER = `${IDEMPOTENCY_HEADER_PREFIX}digest`
