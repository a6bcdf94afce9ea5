// Distinguishes a corrupt last entry, which may have been acknowledged, from one that a power loss has torn.
import { type Disk, readWhole } from '@streambus/base'
import { computeCrc, HEADER_BYTES, readCrc, readSizeInBytes } from '@streambus/protocol/records'
import type { KeptTail } from '@streambus/storage-log'

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512
/** How many zeros at the end of an entry are tried when its length field is in doubt. */
const TRAILING_ZEROS_MAX = 16

/**
 * Whether the first batch of a tail that recovery is about to truncate had reached the disk completely. A sector that
 * a power loss dropped reads as zeros, so an invalid batch without such a sector was corrupted later. Throws DiskError.
 */
export function isCorruptTail(disk: Disk, { path, hasBatches }: KeptTail): boolean {
  if (hasBatches) return false
  const bytes = readWhole(disk, path)
  // The file's name has the tail's position in its segment.
  const firstSectorEnd = SECTOR_BYTES - (Number(/(\d+)\.torn$/.exec(path)?.[1]) % SECTOR_BYTES)
  const isZero = (from: number, until: number): boolean => bytes.subarray(from, until).every(byte => byte === 0)
  if (bytes.length < HEADER_BYTES || isZero(0, firstSectorEnd)) return false
  if (hasValidChecksum(bytes)) return true
  const sizeBytes = Math.max(readSizeInBytes(bytes, 0), HEADER_BYTES)
  for (let from = firstSectorEnd; from < sizeBytes; from += SECTOR_BYTES) {
    if (isZero(from, from + SECTOR_BYTES)) return false
  }
  return sizeBytes <= bytes.length
}

/** Ignores the length field, which the checksum does not cover and which may be the corrupt part. */
function hasValidChecksum(bytes: Buffer): boolean {
  const dataEnd = Math.max(bytes.findLastIndex(byte => byte !== 0) + 1, HEADER_BYTES)
  for (let end = dataEnd; end <= Math.min(dataEnd + TRAILING_ZEROS_MAX, bytes.length); end++) {
    if (computeCrc(bytes, 0, end) === readCrc(bytes, 0)) return true
  }
  return false
}
