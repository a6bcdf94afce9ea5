// Builds parts of LZ4 frames, so that tests can combine them in unusual ways.
import { xxhash32 } from '../../src/compression/xxhash32.ts'

/** A frame header: magic, flags, block size, optional fields and checksum. */
export function header(flags: number, sizes: number, rest = ''): Buffer {
  const descriptor = Buffer.concat([Buffer.from([flags, sizes]), Buffer.from(rest, 'hex')])
  const checksum = (xxhash32(descriptor, 0, descriptor.length) >>> 8) & 0xff
  return Buffer.concat([Buffer.from('04224d18', 'hex'), descriptor, Buffer.from([checksum])])
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32LE(value)
  return bytes
}

/** A block that is not compressed. */
export function stored(data: string | Buffer): Buffer {
  const bytes = Buffer.from(data)
  return Buffer.concat([uint32(0x80000000 + bytes.length), bytes])
}

export const end = uint32(0)
