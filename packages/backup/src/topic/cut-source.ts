// Reads single topics from a cut of the continuous backup, with one ranged request for each of their extents.
import { assert } from '@streambus/base'
import { type Extent, type ObjectStore, readExtent } from '@streambus/tiered-storage'
import { asCorruption } from '../bucket/store-access.ts'
import { CorruptBackupError } from '../errors.ts'
import { nameOfLog, type SavedCluster, type SavedLog } from '../restore/saved-cluster.ts'
import { prefetch } from './prefetch.ts'
import { clusterSource, type ReadCatalog, type SourceLog, type TopicSource } from './source.ts'
import { type SegmentStores, tieredLog } from './tiered-log.ts'

export function cutSource(saved: SavedCluster, readCatalog: ReadCatalog): TopicSource {
  assert(saved.objects !== undefined, 'a cut is in an object store')
  const { store, openStore, extentsOf } = saved.objects
  const catalog = readCatalog(saved.metadata)
  const stores: SegmentStores = {
    store,
    openStore,
    originsOf: ({ origin }) => (origin === undefined ? [] : catalog.urlsOf(origin))
  }
  return clusterSource(saved, catalog, (log, remote) => {
    const read: SourceLog['read'] = fromOffset => {
      const extents = extentsOf(log).filter(({ endOffset }) => endOffset > fromOffset)
      return prefetch(extents.map(extent => ({ bytes: extent.length, start: () => download(store, log, extent) })))
    }
    return remote === undefined ? { ...log, read } : tieredLog({ ...log, read }, { ...log, log: remote }, stores)
  })
}

/** Tries twice, because the first response may have been corrupted in transit. */
async function download(store: ObjectStore, log: SavedLog, extent: Extent): Promise<Buffer> {
  let result = await readExtent(store, extent).catch(asCorruption)
  if (!Buffer.isBuffer(result)) result = await readExtent(store, extent).catch(asCorruption)
  if (Buffer.isBuffer(result)) return result
  throw new CorruptBackupError(
    `${nameOfLog(log)}, offsets ${extent.baseOffset} to ${extent.endOffset - 1}: ${result.message}`
  )
}
