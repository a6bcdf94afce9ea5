// Reads single topics from the directory of a cluster backup.
import type { Disk } from '@streambus/base'
import { HEADER_BYTES, readSizeInBytes, walkBatches } from '@streambus/protocol/records'
import type { ClusterManifest } from '../manifest.ts'
import { partitionPath } from '../network/save.ts'
import type { BatchVisitor } from '../restore/saved-cluster.ts'
import { savedDirectory } from '../restore/saved-directory.ts'
import { clusterSource, type ReadCatalog, type TopicSource } from './source.ts'

const READ_BYTES = 4_000_000
const VERIFIER: BatchVisitor = {
  onBatches() {},
  onCorruption(error) {
    throw error
  }
}

export function directorySource(
  disk: Disk,
  backup: string,
  manifest: ClusterManifest,
  readCatalog: ReadCatalog
): TopicSource {
  const saved = savedDirectory(disk, backup, manifest)
  return clusterSource(saved, readCatalog(saved.metadata), log => {
    let verification: Promise<void> | undefined
    return {
      ...log,
      async *read() {
        // Only the checksum of the whole file covers the offsets, and a leader cannot take an appended batch back.
        verification ??= saved.open([log])(log, VERIFIER)
        await verification
        if (log.bytes > 0) yield* readBatchFile(disk, partitionPath(backup, log.topicId, log.index))
      }
    }
  })
}

/** Yields the whole batches at the start of a file, many at a time. */
export function* readBatchFile(disk: Disk, path: string): Generator<Buffer, void> {
  const fileBytes = disk.sizeOf(path) ?? 0
  const file = disk.open(path, { readOnly: true })
  try {
    for (let position = 0, readBytes = READ_BYTES; position + HEADER_BYTES <= fileBytes;) {
      const buffer = Buffer.allocUnsafe(Math.min(readBytes, fileBytes - position))
      const wholeBytes = walkBatches(buffer.subarray(0, file.read(buffer, position)), () => true)
      if (wholeBytes > 0) yield buffer.subarray(0, wholeBytes)
      else {
        readBytes = readSizeInBytes(buffer, 0)
        if (readBytes <= buffer.length || position + readBytes > fileBytes) return
      }
      position += wholeBytes
    }
  } finally {
    file.close()
  }
}
