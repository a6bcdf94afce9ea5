// The limits of the gateway. docs/HTTP.md states them, and so does the OpenAPI document.

const MIB = 1024 * 1024

/** The size limit of a request body, before and after decompression. */
export const BODY_BYTES_MAX = 8 * MIB
export const RECORDS_MAX = 50_000
/** The memory limit for all request bodies and their records on one broker. */
export const BODIES_BYTES_MAX = 64 * MIB
export const IDEMPOTENCY_KEY_LENGTH_MAX = 256

export const PAGE_RECORDS_MAX = 10_000
/** A page ends with the record that exceeds this. */
export const PAGE_BYTES_MAX = MIB
/** Below the 60 s after which proxies give up by default. */
export const WAIT_MS_MAX = 50_000
/** Every event carries a position with an offset for each partition, which must also fit into a request header. */
export const READ_PARTITIONS_MAX = 256
export const DECOMPRESSED_BATCH_BYTES_MAX = 16 * MIB
/** The share of the connections for streams and pages, which are never idle and could otherwise lock out writers. */
export const READERS_SHARE = 0.9

/** How long a client may leave a response, or a part of a stream, unread. */
export const STALL_MS_MAX = 30_000
/** The broker's memory limit for stalled responses. Beyond it, the longest-stalled client is disconnected. */
export const STALLED_BYTES_MAX = 128 * MIB

export const SIGNED_URL_MS_MAX = 24 * 3_600_000
