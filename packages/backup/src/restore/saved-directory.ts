// Reads a cluster backup from its directory, and verifies the checksums of its files.
import { setImmediate } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { type Disk, readWhole } from '@streambus/base'
import { HEADER_BYTES, readSizeInBytes, walkBatches } from '@streambus/protocol/records'
import { CorruptBackupError } from '../errors.ts'
import type { ClusterManifest, SavedPartition } from '../manifest.ts'
import { METADATA_FILE, partitionPath } from '../network/save.ts'
import type { ReadLog, SavedCluster, SavedLog } from './saved-cluster.ts'

const READ_BYTES = 4 * 1024 * 1024

/** Opens a cluster backup as the source of a restore. Throws CorruptBackupError if its metadata is corrupt. */
export function savedDirectory(disk: Disk, backup: string, manifest: ClusterManifest): SavedCluster {
  const { createdAt, brokerIds, topics } = manifest
  const files = new Map<SavedLog, SavedPartition>()
  for (const { name: topic, partitions, ...topicFields } of topics)
    for (const [index, savedPartition] of partitions.entries())
      files.set({ topic, index, ...topicFields, ...savedPartition }, savedPartition)
  const read: ReadLog = async (log, { onBatches, onCorruption }) => {
    if (log.isExcluded === true) return
    try {
      await readFile(disk, partitionPath(backup, log.topicId, log.index), files.get(log) as SavedPartition, onBatches)
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error
      onCorruption(error)
    }
  }
  const metadata = readMetadata(disk, `${backup}/${METADATA_FILE}`, manifest.metadataChecksum)
  return { location: backup, id: createdAt, createdAt, brokerIds, metadata, logs: [...files.keys()], open: () => read }
}

function readMetadata(disk: Disk, path: string, checksum: number): Buffer {
  if (!disk.exists(path)) throw new CorruptBackupError(`${path} is missing`)
  const records = readWhole(disk, path)
  if (crc32(records) !== checksum) throw new CorruptBackupError(`${path} has a checksum mismatch`)
  return records
}

async function readFile(
  disk: Disk,
  path: string,
  savedPartition: SavedPartition,
  visit: (batches: Buffer) => void
): Promise<void> {
  const fileSize = disk.sizeOf(path)
  if ((fileSize ?? 0) !== savedPartition.bytes)
    throw new CorruptBackupError(
      fileSize === null ? `${path} is missing` : `${path} has ${fileSize} bytes, not ${savedPartition.bytes}`
    )
  if (savedPartition.bytes === 0) return
  const file = disk.open(path, { readOnly: true })
  try {
    let checksum = 0
    for (let position = 0, readBytes = READ_BYTES; position < savedPartition.bytes;) {
      const buffer = Buffer.allocUnsafe(Math.min(readBytes, savedPartition.bytes - position))
      const chunk = buffer.subarray(0, file.read(buffer, position))
      const wholeBytes = walkBatches(chunk, () => true)
      const batches = chunk.subarray(0, wholeBytes)
      if (batches.length === 0) {
        readBytes = chunk.length < HEADER_BYTES ? 0 : readSizeInBytes(chunk, 0)
        if (readBytes > buffer.length && position + readBytes <= savedPartition.bytes) continue
        throw new CorruptBackupError(`${path} has no complete batch at byte ${position}`)
      }
      checksum = crc32(batches, checksum)
      visit(batches)
      position += batches.length
      await setImmediate()
    }
    if (checksum !== savedPartition.checksum) throw new CorruptBackupError(`${path} has a checksum mismatch`)
  } finally {
    file.close()
  }
}
