// Damages the files of one stopped broker, and works out which records had no other copy.
import { readWhole } from '@streambus/base'
import { readLeaderEpoch, walkBatches } from '@streambus/protocol/records'
import { drawDamage, drawTarget, type Target } from '../../../safety/damage.ts'
import type { Entry, PartitionLedger } from '../../../safety/ledger.ts'
import { labelOf } from '../../../safety/session.ts'
import type { PartitionImage, TopicImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import { LOG_DIR } from '../machine.ts'
import type { Context } from './context.ts'
import { completeReplicas } from './model.ts'

/** A partition whose only complete replica was damaged. It may stay offline, but `survivors` have an intact copy. */
export interface Forfeit {
  readonly ledger: PartitionLedger
  readonly survivors: readonly Entry[]
}

const WHOLE_DISK: Target = { path: LOG_DIR, class: 'identity', isDirectory: true, directory: null }

/** `voters`: of the metadata quorum. */
export function damageBroker(context: Context, id: number, voters: readonly number[]): Forfeit[] {
  const { cluster, random, model, has, count } = context
  const sole = [...cluster.image.topics()].flatMap(topic =>
    topic.partitions
      .filter(partition => isOnlyCopy(context, topic, partition, id))
      .map(partition => ({
        directory: `${topic.name}-${partition.index}`,
        ledger: model.topics.get(topic.id)?.partitions[partition.index],
        complete: completeReplicas(partition)
      }))
  )
  const isOnlyVoter = voters.length === 1 && voters[0] === id
  const isAllowed = (target: Target): boolean => {
    // Without the only copy of the metadata or of an internal topic, nothing could be checked.
    if (sole.some(({ directory, ledger }) => ledger === undefined && destroys(target, directory))) return false
    if (target.class !== 'metadata' && target.class !== 'identity') return has('damage')
    // The second copy of a single voter's log is not synced.
    const hasOneCopy = target.isDirectory || (target.path.endsWith('.log') && cluster.machine(id).hasLostPower)
    return has('metadata-damage') && !(isOnlyVoter && hasOneCopy)
  }
  // A lagging replica or a quarantined directory may itself hold an attempt that was never committed.
  const isCommittedLog: FileFilter = (target, broker) =>
    target.class === 'segment' &&
    sole.some(({ directory, complete }) => directory === target.directory && complete.includes(broker))
  const committedEpochs = leaderEpochs(context, isCommittedLog)
  const forfeited = new Set<PartitionLedger>()
  const targets: Target[] = []
  // A single voter survives damage to one of its two copies only.
  for (let left = isOnlyVoter ? 1 : random.pick([1, 1, 2, 4]); left > 0; left--) {
    const target = drawTarget(random, [...cluster.files(id), WHOLE_DISK].filter(isAllowed), targets)
    if (target === null) break
    count(`damage (${target === WHOLE_DISK ? 'disk' : target.class})`)
    if (target === WHOLE_DISK) cluster.machine(id).wipe()
    else cluster.damage(id, drawDamage(random, cluster.machine(id).disk, target))
    targets.push(target)
    for (const { directory, ledger } of sole) {
      if (ledger !== undefined && destroys(target, directory)) forfeited.add(ledger)
      // The log start offset had no other copy either.
      if (ledger !== undefined && /start/.test(target.path)) ledger.deletedBefore = 0
    }
  }
  const damaged = new Set(targets.map(({ path }) => path))
  // A known gap: until the next checkpoint, these two files are a replica's only record of a DeleteRecords request.
  for (const ledger of model.partitions) {
    const path = `${LOG_DIR}/${ledger.topic.name}-${ledger.index}/log-start-offset`
    if (damaged.has(path) && damaged.has(`${path}.copy`)) ledger.deletedBefore = 0
  }
  return [...forfeited].map(ledger => {
    const isIntact = ({ path, class: kind, directory }: Target, broker: number): boolean =>
      kind === 'segment' &&
      directory === `${ledger.topic.name}-${ledger.index}` &&
      !(broker === id && damaged.has(path))
    // A former replica may still have files, which it deletes when it starts.
    const { replicas = [] } = cluster.partition(ledger) ?? {}
    const isCopy = (target: Target, broker: number): boolean => replicas.includes(broker) && isIntact(target, broker)
    const bytes = Buffer.concat(contentsOf(context, isCopy))
    const epochs = leaderEpochs(context, isCopy)
    // A deposed leader may have an attempt that was never committed, whose retry was. Truncating it is correct.
    const isDivergent = ({ id: record }: Entry): boolean => {
      const [committed, copied] = [committedEpochs.get(record), epochs.get(record)]
      return committed !== undefined && copied !== undefined && !copied.some(epoch => committed.includes(epoch))
    }
    ledger.isAbandoned = true
    count('only copy damaged')
    cluster.trace.add(`${labelOf(ledger)} had no other complete replica`)
    return { ledger, survivors: ledger.required().filter(entry => bytes.includes(entry.id) && !isDivergent(entry)) }
  })
}

/** Records with an intact copy may be set aside, but not deleted. */
export function checkSurvivors(context: Context, { ledger, survivors }: Forfeit): void {
  const { objects } = context.cluster.store
  const remote = [...objects].flatMap(([path, object]) => (path.includes('/segments/') ? [object] : []))
  const bytes = Buffer.concat([...contentsOf(context, ({ isDirectory }) => !isDirectory), ...remote])
  // A transaction that was open at the time of the damage may since have committed a newer value of the key.
  // That value must be on a disk, unless it is a tombstone, which expires.
  const isCompactedAway = (entry: Entry): boolean =>
    ledger.replacementsOf(entry).some(({ id, value }) => value === null || bytes.includes(id))
  const gone = survivors
    .filter(entry => !bytes.includes(entry.id) && !isCompactedAway(entry))
    .map(({ offset }) => offset)
  holds(
    gone.length === 0,
    'DESTROYED',
    () => `the last intact copy of offsets ${gone.join()} of ${labelOf(ledger)} is deleted`
  )
}

/** With a minimum ISR above 1 there is always another copy, whatever the metadata says. */
function isOnlyCopy({ model }: Context, topic: TopicImage, partition: PartitionImage, id: number): boolean {
  const { replicas, removing = [] } = partition
  const target = replicas.filter(each => !removing.includes(each))
  const isOnly = (ids: readonly number[]): boolean => ids.length > 0 && ids.every(each => each === id)
  return model.minIsr(topic.id, partition) === 1 && (isOnly(completeReplicas(partition)) || isOnly(target))
}

/** Indexes, checkpoints and producer snapshots can be rebuilt from the segments. */
function destroys(target: Target, directory: string): boolean {
  if (target.class === 'journal' || target === WHOLE_DISK) return true
  return target.directory === directory && target.class !== 'other'
}

type FileFilter = (target: Target, broker: number) => boolean

/** By record id, the leader epochs of the batches that contain it. */
function leaderEpochs(context: Context, isSegment: FileFilter): Map<string, number[]> {
  const epochs = new Map<string, number[]>()
  for (const segment of contentsOf(context, isSegment)) {
    walkBatches(segment, (at, sizeBytes) => {
      for (const [id] of segment.toString('latin1', at, at + sizeBytes).matchAll(/<[\w-]+\/\d+\/\d+>/g)) {
        epochs.set(id, [...(epochs.get(id) ?? []), readLeaderEpoch(segment, at)])
      }
    })
  }
  return epochs
}

function contentsOf({ cluster }: Context, isChosen: FileFilter): Buffer[] {
  return cluster.ids.flatMap(id => {
    const files = cluster.files(id).filter(target => isChosen(target, id))
    return files.map(({ path }) => readWhole(cluster.machine(id).disk, path))
  })
}
