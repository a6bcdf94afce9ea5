// Constants that share consumers and the broker agree on: acknowledge types and the delay header.

/**
 * The values of `acknowledgeTypes` in ShareFetch and ShareAcknowledge. `gap` marks an offset without a record.
 * `unstarted` is StreamBus's own: a release that counts no attempt and causes no backoff.
 */
export const AcknowledgeType = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4, unstarted: 100 } as const
export type AcknowledgeType = (typeof AcknowledgeType)[keyof typeof AcknowledgeType]

/**
 * A record header with a delay in milliseconds, in decimal ASCII, counted from the record's timestamp. It applies in
 * share groups that have `share.delay.enable`.
 */
export const DELAY_HEADER = 'streambus.delay.ms'
/** The maximum delay of a record: seven days. */
export const DELAY_MS_MAX = 604_800_000

/** The header that names a redriven record's source, as `topic-partition@offset`. If repeated, the last is newest. */
export const ORIGIN_HEADER = 'streambus.redriven.from'
