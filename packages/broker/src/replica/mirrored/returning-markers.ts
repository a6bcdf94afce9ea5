// Ends an old primary's own transactions with the markers that it copies from its former standby.
import { mark } from '@streambus/base'
import {
  CRC_AT,
  computeCrc,
  isControl,
  PRODUCER_ID_AT,
  readCrc,
  readProducerId,
  walkBatches,
  writeInt64
} from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'
import { importedProducerId, isImportedProducer } from './imported-batches.ts'

/**
 * A rewind reopens the transactions that were open at the cut. The standby has aborted them with imported producer ids,
 * but their records in this log have the original ids. Gives those markers the original ids, in place.
 */
export function restoreMarkerIds(batches: Buffer, log: Pick<Log, 'openTransactions'>): void {
  const originalIds = new Map<number, number>()
  for (const { producerId } of log.openTransactions())
    if (!isImportedProducer(producerId)) originalIds.set(importedProducerId(producerId), producerId)
  if (originalIds.size === 0) return
  walkBatches(batches, (start, sizeBytes) => {
    const importedId = readProducerId(batches, start)
    const originalId = originalIds.get(importedId)
    if (originalId === undefined || !isControl(batches, start)) return
    mark('a copied marker ends a transaction of the old primary')
    originalIds.delete(importedId)
    // A wrong CRC stays wrong, so the log still rejects a corrupt marker.
    const crcError = readCrc(batches, start) ^ computeCrc(batches, start, start + sizeBytes)
    writeInt64(batches, start + PRODUCER_ID_AT, originalId)
    batches.writeInt32BE(crcError ^ computeCrc(batches, start, start + sizeBytes), start + CRC_AT)
  })
}
