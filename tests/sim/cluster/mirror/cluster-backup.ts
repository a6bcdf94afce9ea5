// Runs `streambus backup --cluster` against a simulated cluster.
import { readWhole } from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import { directorySource, METADATA_FILE, partitionPath, saveCluster, topicCatalog, WireSource } from '../parts.ts'
import { batchesIn } from '../remote/stored-cuts.ts'
import type { SimCluster } from '../sim-cluster.ts'

const DIRECTORY = '/backup'

export async function backUpCluster(
  cluster: SimCluster,
  { source = new WireSource(cluster.session().client), onRetry = (): void => {} } = {}
) {
  const disk = new MemoryDisk()
  disk.makeDirectory(DIRECTORY)
  const options = { disk, clock: cluster.newProcess(), directory: DIRECTORY, retryTimeoutMs: 10_000, onBytes() {} }
  const manifest = await saveCluster({ ...options, source, onRetry })
  return {
    topics: manifest.topics,
    asTopicSource: () => directorySource(disk, DIRECTORY, manifest, topicCatalog),
    metadata: readWhole(disk, `${DIRECTORY}/${METADATA_FILE}`),
    batchesOf: (topicId: string, index: number) => batchesIn(readWhole(disk, partitionPath(DIRECTORY, topicId, index)))
  }
}
