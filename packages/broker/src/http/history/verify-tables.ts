// Verifies the block checksums of LevelDB's table files before they are opened. classic-level reads blocks without
// verifying them, and its binaries keep their assertions, so a corrupt block could abort the whole process.
// The format is in LevelDB's doc/table_format.md.
import { crc32c, type Disk } from '@streambus/base'
import { decompress } from '@streambus/protocol/records'
import { HistoryCorrupt } from './history-store.ts'

const FOOTER_BYTES = 48
const MAGIC = 0xdb4775248b80fb57n
/** After each block: its compression type, and the masked CRC-32C of block and type. */
const TRAILER_BYTES = 5
const CRC_MASK_DELTA = 0xa282ead8
const SNAPPY = 1
const INDEX_BYTES_MAX = 64 * 1024 * 1024

/** Verifies each table file (about 2 MiB), and yields after each file. Throws HistoryCorrupt. */
export function* verifyTables(disk: Disk, directory: string): Generator<void, void> {
  for (const { name } of disk.list(directory)) {
    if (!name.endsWith('.ldb')) continue
    const file = disk.open(`${directory}/${name}`, { readOnly: true })
    let table: Buffer
    try {
      table = Buffer.allocUnsafe(file.sizeBytes())
      file.read(table, 0)
    } finally {
      file.close()
    }
    // Skip tables without a footer. LevelDB deletes such a table if a crash left it unfinished, and otherwise rejects
    // it.
    const isFinished = table.length >= FOOTER_BYTES && table.readBigUInt64LE(table.length - 8) === MAGIC
    try {
      if (isFinished) verifyTable(table)
    } catch (error) {
      throw new HistoryCorrupt(`${name}: ${(error as Error).message}`)
    }
    yield
  }
}

function verifyTable(table: Buffer): void {
  const footer = new Cursor(table, table.length - FOOTER_BYTES)
  // The metaindex lists the Bloom filter, and the index lists the data blocks.
  verifyListedBlocks(table, verifiedBlock(table, footer))
  verifyListedBlocks(table, verifiedBlock(table, footer))
}

function verifyListedBlocks(table: Buffer, storedBlock: Buffer): void {
  const content = storedBlock.subarray(0, -1)
  const index = storedBlock.at(-1) === SNAPPY ? decompress('snappy', content, INDEX_BYTES_MAX) : content
  const restartCount = index.readUInt32LE(index.length - 4)
  const entries = new Cursor(index, 0)
  while (entries.position < index.length - 4 * (restartCount + 1)) {
    const [, keyBytes] = [entries.varint(), entries.varint(), entries.varint()]
    entries.position += keyBytes
    verifiedBlock(table, entries)
  }
}

/** Reads a block handle. Returns the block, followed by its compression type. */
function verifiedBlock(table: Buffer, handle: Cursor): Buffer {
  const start = handle.varint()
  const size = handle.varint()
  if (start + size + TRAILER_BYTES > table.length) throw new Error('a block lies outside the file')
  const block = table.subarray(start, start + size + 1)
  const crc = crc32c(block)
  const maskedCrc = (((crc >>> 15) | (crc << 17)) + CRC_MASK_DELTA) >>> 0
  if (maskedCrc !== table.readUInt32LE(start + size + 1)) throw new Error(`checksum mismatch at position ${start}`)
  return block
}

class Cursor {
  position: number
  readonly #bytes: Buffer

  constructor(bytes: Buffer, position: number) {
    this.#bytes = bytes
    this.position = position
  }

  varint(): number {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes.readUInt8(this.position++)
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
  }
}
