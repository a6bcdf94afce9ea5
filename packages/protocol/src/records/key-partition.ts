// Chooses the partition of a key by its murmur2 hash, as the Java client does by default.
const SEED = 0x9747b28c
const MULTIPLIER = 0x5bd1e995

/** 32-bit MurmurHash2 with Kafka's seed, as a signed number. Matches the Java client. */
export function murmur2(bytes: Uint8Array): number {
  const length = bytes.length
  const blocksEnd = length & ~3
  let hash = SEED ^ length
  for (let index = 0; index < blocksEnd; index += 4) {
    let word =
      (bytes[index] as number) |
      ((bytes[index + 1] as number) << 8) |
      ((bytes[index + 2] as number) << 16) |
      ((bytes[index + 3] as number) << 24)
    word = Math.imul(word, MULTIPLIER)
    word ^= word >>> 24
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(word, MULTIPLIER)
  }
  const tailBytes = length & 3
  if (tailBytes === 3) hash ^= (bytes[blocksEnd + 2] as number) << 16
  if (tailBytes >= 2) hash ^= (bytes[blocksEnd + 1] as number) << 8
  if (tailBytes >= 1) hash = Math.imul(hash ^ (bytes[blocksEnd] as number), MULTIPLIER)
  hash ^= hash >>> 13
  hash = Math.imul(hash, MULTIPLIER)
  return hash ^ (hash >>> 15)
}

/** The partition of a key: murmur2 without its sign, modulo the partitions, as Java's default partitioner. */
export function partitionForKey(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fffffff) % partitionCount
}
