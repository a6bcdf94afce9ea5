// Computes xxHash32, the checksum of LZ4 frames.
const PRIME_1 = 0x9e3779b1
const PRIME_2 = 0x85ebca77
const PRIME_3 = 0xc2b2ae3d
const PRIME_4 = 0x27d4eb2f
const PRIME_5 = 0x165667b1

/** xxHash32 with seed 0, unsigned: the checksum of LZ4 frames. */
export function xxhash32(bytes: Buffer, start: number, end: number): number {
  let position = start
  let hash = PRIME_5
  if (end - start >= 16) {
    let acc1 = (PRIME_1 + PRIME_2) | 0
    let acc2 = PRIME_2 | 0
    let acc3 = 0
    let acc4 = -PRIME_1 | 0
    for (; position + 16 <= end; position += 16) {
      acc1 = round(acc1, bytes.readInt32LE(position))
      acc2 = round(acc2, bytes.readInt32LE(position + 4))
      acc3 = round(acc3, bytes.readInt32LE(position + 8))
      acc4 = round(acc4, bytes.readInt32LE(position + 12))
    }
    hash = rotate(acc1, 1) + rotate(acc2, 7) + rotate(acc3, 12) + rotate(acc4, 18)
  }
  hash = (hash + end - start) | 0
  for (; position + 4 <= end; position += 4) {
    hash = Math.imul(rotate(hash + Math.imul(bytes.readInt32LE(position), PRIME_3), 17), PRIME_4)
  }
  for (; position < end; position++) {
    hash = Math.imul(rotate(hash + Math.imul(bytes[position] as number, PRIME_5), 11), PRIME_1)
  }
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2)
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3)
  return (hash ^ (hash >>> 16)) >>> 0
}

function round(accumulator: number, word: number): number {
  return Math.imul(rotate(accumulator + Math.imul(word, PRIME_2), 13), PRIME_1)
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits))
}
