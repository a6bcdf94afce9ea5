// Checks the backups of the secondary cluster, and restores that cluster from its bucket.
import { leasedCutKey } from '@streambus/tiered-storage'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { IdempotentProducer } from '../../../../../faults/safety/producers.ts'
import { labelOf, type PartitionRef } from '../../../../../faults/safety/session.ts'
import { STORE_URL } from '../../../../kit/sim-store.ts'
import { holds } from '../../../../kit/violation.ts'
import { MetadataState, RecordCodec } from '../../../parts.ts'
import { keysOf, nextCut, restoreLastCut } from '../../../remote/backup-script.ts'
import { committedIn, StoredCut } from '../../../remote/stored-cuts.ts'
import { backUpCluster } from '../../cluster-backup.ts'
import { Clients } from '../clients.ts'
import { type Model, partitionIn } from '../model.ts'
import { promote } from '../operator.ts'
import { mayLagCut } from './cuts.ts'
import { leaderOf } from './logs.ts'
import { checkSnapshot, EMPTY_PART, type Part, type Snapshot } from './snapshot.ts'

const POLL_MS = 500
const CALM_MS = 5_000

/** Checks the backups that begin and end during `period`. Unless it `isCalm`, their group offsets may be older. */
export async function watchBackups(model: Model, period: Promise<void>, isCalm = false): Promise<void> {
  const { secondary } = model
  if (!model.has('backup') || !model.isMirroring) return period
  let checkedMs = secondary.newProcess().wallMs()
  const ended = period.then(() => true)
  while (!(await Promise.race([ended, secondary.sleep(POLL_MS)]))) {
    const backup = lastBackup(model)
    if (backup === null || backup.cut.atMs <= checkedMs) continue
    checkedMs = backup.cut.atMs
    model.count('checked backups', backup.key)
    checkSnapshot(model, await snapshotOf(model, backup, isCalm))
  }
}

/** Without faults, each backup of a busy standby must also have the group offsets of its records. */
export async function backUpWithoutFaults(model: Model): Promise<void> {
  const clients = new Clients(model)
  await watchBackups(model, model.primary.sleep(CALM_MS), true)
  await checkClusterBackup(model)
  await clients.stop()
}

function lastBackup({ secondary }: Model): StoredCut | null {
  const key = keysOf(secondary, 'cuts/').findLast(each => leasedCutKey(each) === null)
  return key === undefined ? null : new StoredCut(secondary.store, STORE_URL, key)
}

/** Runs `backup --cluster` against the secondary cluster, and checks the saved records. */
export async function checkClusterBackup(model: Model): Promise<void> {
  const { topics, metadata, batchesOf } = await backUpCluster(model.secondary)
  const parts = partsOf(model, imageOf(metadata), ({ topic: { id }, index }) => {
    const {
      startOffset = 0,
      endOffset = 0,
      bytes = 0
    } = topics.find(({ topicId }) => topicId === id)?.partitions[index] ?? {}
    const records = committedIn(bytes === 0 ? [] : batchesOf(id, index)).filter(({ offset }) => offset >= startOffset)
    return { records, startOffset, endOffset }
  })
  model.count('checked cluster backups')
  const atomicity = model.has('standby') ? 'records' : 'none'
  checkSnapshot(model, { name: 'the cluster backup', parts, groups: new Map(), atomicity })
}

function imageOf(metadata: Uint8Array): MetadataState {
  const image = new MetadataState()
  image.restore(new RecordCodec().decodeAll(metadata))
  return image
}

function partsOf(model: Model, image: MetadataState, read: (partition: PartitionRef) => Part): Snapshot['parts'] {
  const parts = new Map<PartitionLedger, Part>()
  for (const topic of model.topics) {
    const copy = image.topicByName(topic.name)
    for (const ledger of mayLagCut(topic, copy) ? [] : topic.ledgers) {
      const part = copy === undefined ? EMPTY_PART : read({ topic: copy, index: ledger.index })
      // A backup may have records that the source has deleted, but then also needs all later ones.
      const firstOffset = Math.min(ledger.deletableBefore, part.records[0]?.offset ?? Infinity)
      // Without a cut, the source may have compacted a record away for one that is not copied yet.
      const startOffset = ledger.isCompacted && !model.has('standby') ? part.endOffset : firstOffset
      parts.set(ledger, { ...part, startOffset })
    }
  }
  return parts
}

async function snapshotOf(model: Model, backup: StoredCut, isCalm: boolean): Promise<Snapshot> {
  const image = imageOf(backup.cut.metadata)
  const parts = partsOf(model, image, partition => backup.read(partition))
  const input = image.topicByName(model.topics[0]?.name ?? '')
  const groups = new Map((input && (await backup.savedOffsets(input)))?.map(each => [each.groupId, each]))
  const atomicity = !model.has('standby') ? 'none' : isCalm ? 'records and offsets' : 'records'
  return { name: `the backup ${backup.key}`, parts, groups, atomicity }
}

/**
 * Ends a seed: the secondary cluster is lost, and restored while its source still runs. Its topics must neither be
 * copied further nor be writable until they are promoted, and must then have the records of the backup.
 */
export async function restoreSecondary(model: Model, clients: Clients): Promise<void> {
  const { primary, secondary } = model
  await clients.stopGroups(secondary)
  await nextCut(secondary, 90_000)
  await secondary.stop('power', ...secondary.ids)
  await clients.stop()
  model.count('restores')
  model.isMirroring = false
  for (const { causes } of model.topics) causes.add('restore')
  const snapshot = await snapshotOf(model, lastBackup(model) as StoredCut, false)
  await restoreLastCut(secondary)
  Object.assign(secondary.settings ?? {}, { 'remote.storage.url': `${STORE_URL}-restored` })
  secondary.start(...secondary.ids)
  await secondary.healed()
  const ledgers = [...snapshot.parts.keys()].filter(ledger => leaderOf(secondary, ledger) !== undefined)
  const session = primary.session()
  await Promise.all(ledgers.map(ledger => new IdempotentProducer(session, ledger).write(3)))
  await primary.sleep(2_000)
  for (const ledger of ledgers)
    holds(leaderOf(secondary, ledger)?.readOnlyMirror !== null, 'WRITABLE', () => `the restored ${labelOf(ledger)}`)
  await promote(model, secondary, true)
  for (const ledger of ledgers) await expectRestored(model, ledger, snapshot.parts.get(ledger) as Part)
}

async function expectRestored(model: Model, ledger: PartitionLedger, saved: Part): Promise<void> {
  const partition = partitionIn(model.secondary, ledger)
  const newOffset = await model.secondary.produce(partition, [{ key: 'restored', value: '' }])
  const expected = [...saved.records.map(({ offset }) => offset), newOffset].join()
  await model.eventually('RESTORE_DIFFERS', async () => {
    const offsets = (await model.secondary.read(partition)).records.map(({ offset }) => offset).join()
    return offsets === expected ? null : `${labelOf(ledger)} has the offsets ${offsets}, not ${expected}`
  })
}
