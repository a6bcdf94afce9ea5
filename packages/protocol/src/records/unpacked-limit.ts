// The largest size that a stored batch may have when decompressed.
/**
 * No stored batch decompresses to more than this, whatever the broker's limit. Readers may treat more as corruption.
 */
export const UNPACKED_BYTES_MAX = 1024 * 1024 * 1024
