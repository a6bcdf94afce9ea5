// The limits of the gateway. docs/HTTP.md states them, and so does the OpenAPI document.

const MIB = 1024 * 1024

/** The size limit of a request body, before and after decompression. Vector's batches have 10 MB by default. */
export const BODY_BYTES_MAX = 16 * MIB
/** A batch of Vector's default size has this many records of 50 bytes. */
export const RECORDS_MAX = 200_000
/** An encoder may end a frame at each flush. Each frame needs a new decoder. */
export const ZSTD_FRAMES_MAX = 1000
/** The size limit of one request's records, each of which repeats the key and the headers of the URL. */
export const RECORDS_BYTES_MAX = 48 * MIB
/** The port's time limit for a whole request. */
export const UPLOAD_MS_MAX = 30_000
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

/** How long a client may read nothing of a response. */
export const STALL_MS_MAX = 30_000

export const SIGNED_URL_MS_MAX = 24 * 3_600_000
