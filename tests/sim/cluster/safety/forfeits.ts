// Recognizes the partitions whose only complete replica is on a bad disk, and checks what must survive even then.
import { readLeaderEpoch, walkBatches } from '@streambus/protocol/records'
import type { Target } from '../../../faults/safety/damage.ts'
import type { Entry, PartitionLedger } from '../../../faults/safety/ledger.ts'
import { labelOf, type PartitionRef } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import type { Context } from './context.ts'
import type { PartitionHistory } from './history.ts'
import { completeReplicas } from './model.ts'

/** A partition that lost its only complete replica, and may stay offline. `ledger` is null for internal topics. */
export interface Forfeit extends PartitionRef {
  readonly ledger: PartitionLedger | null
  /** The records that had an intact copy on some disk. */
  readonly survivors: readonly Entry[]
}

/**
 * Whether broker `id` may have the only complete replica. A minimum ISR above 1 guarantees another, whatever the
 * metadata says, until an unclean election. Protocol version 0 does not compare logs, so there any replica counts.
 */
export function isOnlyCopy({ model, cluster }: Context, history: PartitionHistory, id: number): boolean {
  const { image, topic, uncleanEpoch } = history
  if (cluster.image.protocolVersion === 0) return image.replicas.includes(id)
  const target = image.replicas.filter(each => image.removing?.includes(each) !== true)
  const isOnly = (ids: readonly number[]): boolean => ids.length > 0 && ids.every(each => each === id)
  const mayBeOnly = model.minIsr(topic.id, image) === 1 || uncleanEpoch >= 0
  return mayBeOnly && (isOnly(completeReplicas(image)) || isOnly(target))
}

/** Stops checking the partition, and lists the records that must survive. `isDamaged` selects the corrupted files. */
export function forfeit(context: Context, history: PartitionHistory, isDamaged: FileFilter): Forfeit {
  const { cluster, model, count } = context
  const { topic, index, image } = history
  const ledger = model.topics.get(topic.id)?.partitions[index] ?? null
  history.isAbandoned = true
  count('only copy damaged')
  cluster.trace.add(`${history.label} had no other complete replica`)
  if (ledger === null) return { topic, index, ledger, survivors: [] }
  // A former replica may still have files, which it deletes when it starts.
  const isCopy: FileFilter = (target, id) =>
    image.replicas.includes(id) &&
    target.class === 'segment' &&
    target.directory === `${topic.name}-${index}` &&
    !isDamaged(target, id)
  const copies = committedBatches(contentsOf(context, isCopy), history)
  const isChecked = !ledger.isUnchecked && cluster.image.protocolVersion > 0
  const survivors = !isChecked ? [] : ledger.required().filter(entry => copies.includes(entry.id))
  ledger.isAbandoned = true
  return { topic, index, ledger, survivors }
}

/** Records with an intact copy may be set aside, but not deleted. */
export function checkSurvivors(context: Context, { ledger, survivors }: Forfeit): void {
  if (ledger === null) return
  const { objects } = context.cluster.store
  const remote = [...objects].flatMap(([path, object]) => (path.includes('/segments/') ? [object] : []))
  const bytes = Buffer.concat([...contentsOf(context, ({ isDirectory }) => !isDirectory), ...remote])
  // A transaction that was open at the time of the damage may since have committed a newer value of the key.
  // That value must be on a disk, unless it is a tombstone, which expires.
  const isCompactedAway = (entry: Entry): boolean =>
    ledger.replacementsOf(entry).some(({ id, value }) => value === null || bytes.includes(id))
  const gone = survivors
    .filter(entry => !bytes.includes(entry.id) && !isCompactedAway(entry) && entry.offset >= ledger.deletableBefore)
    .map(({ offset }) => offset)
  const what = `the last intact copy of offsets ${gone.join()} of ${labelOf(ledger)} is deleted`
  holds(gone.length === 0, 'DESTROYED', () => what)
}

export type FileFilter = (target: Target, broker: number) => boolean

/** Omits uncommitted batches: a deposed leader rightly truncates a first attempt whose retry was committed. */
function committedBatches(segments: readonly Buffer[], history: PartitionHistory): Buffer {
  const batches: Buffer[] = []
  for (const segment of segments) {
    walkBatches(segment, (at, sizeBytes) => {
      const committed = history.committedAt(Number(segment.readBigInt64BE(at)))
      if (committed?.epoch === readLeaderEpoch(segment, at)) batches.push(segment.subarray(at, at + sizeBytes))
    })
  }
  return Buffer.concat(batches)
}

function contentsOf({ cluster }: Context, isChosen: FileFilter): Buffer[] {
  return cluster.ids.flatMap(id => {
    const files = cluster.files(id).filter(target => isChosen(target, id))
    return files.map(({ path }) => cluster.machine(id).readFile(path))
  })
}
