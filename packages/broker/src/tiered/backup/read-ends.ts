// Reads the ends of all partitions and the metadata as a consistent cut. ARCHITECTURE.md, "Backups", has the rules.
import type { PendingCommit } from '../../coordinator/transaction/marker-writer.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { RemoteLog } from '../../metadata/remote-table.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/topic-names.ts'
import { CUT_HOLD, type EndQuery, type PartitionEnd } from './backup-source.ts'
import { allSettled, type ControllerTerm } from './controller-term.ts'
import { orNullAfter } from './deadline.ts'

const SCHEMAS_TOPIC = '_schemas'
const INTERNAL_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SCHEMAS_TOPIC]
/** A broker that is slower would make the hold long. */
const PING_MS = 1_000
const PARTITIONS_PER_RPC = 2_000

/** A partition as the metadata had it at one moment. */
export interface LedPartition {
  readonly topic: TopicImage
  readonly index: number
  readonly leader: number
  readonly leaderEpoch: number
  readonly uncleanEpoch: number
  readonly remote: RemoteLog | undefined
}

export interface EndedPartition extends LedPartition {
  readonly end: PartitionEnd
}

export interface Ends {
  readonly atMs: number
  readonly brokerIds: readonly number[]
  readonly records: readonly MetadataRecord[]
  /** All but those of `__transaction_state`: no transaction is open after a restore. */
  readonly partitions: readonly EndedPartition[]
}

export interface ReadEndsOptions {
  readonly term: ControllerTerm
  readonly attemptId: string
  readonly backupOf: (partition: LedPartition) => Pick<EndQuery, 'keptOffset' | 'lastEpoch'>
  /** Called in the turn in which the cut's metadata is read. */
  readonly onMetadata: () => void
}

interface Held {
  /** By partition name. */
  readonly pendingCommits: ReadonlyMap<string, readonly PendingCommit[]>
  readonly isOver: () => boolean
}

export function nameOf({ topic, index }: LedPartition): string {
  return `${topic.name}-${index}`
}

/** Rejects if holding commits would be in vain, because a partition has no leader or a leader does not respond. */
export async function checkLeaders({ image, clock, call }: ControllerTerm): Promise<void> {
  const leaders = new Set(partitionsOf(image).map(({ leader }) => leader))
  await allSettled(
    Array.from(leaders, async leader => {
      if ((await orNullAfter(clock, PING_MS, call(leader, 'pinEnds', '', []))) === null)
        throw new Error(`broker ${leader} does not respond within ${PING_MS} ms`)
    })
  )
}

/** Leaves the partitions pinned. Rejects if the ends may be inconsistent. */
export async function readEnds(options: ReadEndsOptions): Promise<Ends> {
  const { term } = options
  const atMs = Math.floor(term.clock.wallMs())
  const before = partitionsOf(term.image)
  const coordinators = before.filter(({ topic }) => topic.name === TRANSACTIONS_TOPIC)
  const ends = await whileHeld(options, coordinators, held => readInOrder(options, before, held))
  await term.confirm()
  requireUnchanged(term.image, before, [...coordinators, ...ends.partitions])
  return { atMs, ...ends }
}

/** Group offsets refer to records and records to schemas, so each is read before what it refers to. */
async function readInOrder(options: ReadEndsOptions, before: readonly LedPartition[], held: Held) {
  const { image } = options.term
  const pin = async (partitions: readonly LedPartition[], isRead: (name: string) => boolean) => {
    const ended = await pinEnds(
      options,
      partitions.filter(({ topic }) => isRead(topic.name)),
      held
    )
    // A late step would replace the pins of the next attempt.
    if (held.isOver()) throw new Error('the hold has ended')
    return ended
  }
  const offsets = await pin(before, name => name === OFFSETS_TOPIC)
  const records = [...image.records()]
  const brokerIds = [...image.brokers.keys()].toSorted((a, b) => a - b)
  const current = partitionsOf(image)
  options.onMetadata()
  const data = await pin(current, name => !INTERNAL_TOPICS.includes(name))
  const schemas = await pin(current, name => name === SCHEMAS_TOPIC)
  return { records, brokerIds, partitions: [...offsets, ...data, ...schemas] }
}

async function pinEnds(
  options: ReadEndsOptions,
  partitions: readonly LedPartition[],
  held: Held
): Promise<EndedPartition[]> {
  const { term, attemptId, backupOf } = options
  const queryOf = (partition: LedPartition): EndQuery => {
    const { topic, index, leaderEpoch } = partition
    const committingProducerIds = held.pendingCommits.get(nameOf(partition))?.map(each => each.producerId) ?? []
    return { topicId: topic.id, index, leaderEpoch, committingProducerIds, ...backupOf(partition) }
  }
  const requests: Promise<EndedPartition[]>[] = []
  for (const [leader, led] of Map.groupBy(partitions, partition => partition.leader)) {
    for (let from = 0; from < led.length; from += PARTITIONS_PER_RPC) {
      const page = led.slice(from, from + PARTITIONS_PER_RPC)
      const ends = term.call(leader, 'pinEnds', attemptId, page.map(queryOf))
      requests.push(ends.then(all => page.map((partition, at) => ({ ...partition, end: all[at] as PartitionEnd }))))
    }
  }
  return (await Promise.all(requests)).flat()
}

/** Runs `read` while no coordinator begins a commit's markers. Earlier commits have all but the pending ones. */
async function whileHeld<T>(
  { term: { call, clock }, attemptId }: ReadEndsOptions,
  shards: readonly LedPartition[],
  read: (held: Held) => Promise<T>
): Promise<T> {
  const byLeader = [...Map.groupBy(shards, ({ leader }) => leader)]
  const hold = async ([leader, led]: (typeof byLeader)[number]): Promise<readonly PendingCommit[]> => {
    const { shards: loaded, pendingCommits } = await call(leader, 'holdForCut', attemptId)
    const held = new Map(loaded.map(({ partitionIndex, leaderEpoch }) => [partitionIndex, leaderEpoch]))
    const missing = led.find(({ index, leaderEpoch }) => held.get(index) !== leaderEpoch)
    if (missing !== undefined) throw new Error(`the coordinator of ${nameOf(missing)} is not loaded`)
    // A deposed coordinator's pending commits may have been completed, and followed by other transactions.
    if (held.size > led.length) throw new Error(`broker ${leader} still has a transaction coordinator that has moved`)
    return pendingCommits
  }
  let isOver = false
  const release = (): Promise<boolean[]> => {
    isOver = true
    return Promise.all(byLeader.map(([leader]) => call(leader, 'releaseForCut', attemptId)))
  }
  const expired = new Error(`the leaders did not report their end offsets within ${CUT_HOLD.holdMsMax} ms`)
  try {
    const reading = Promise.all(byLeader.map(hold)).then(pending => {
      const pendingCommits = Map.groupBy(pending.flat(), ({ topic, index }) => `${topic}-${index}`)
      return isOver ? null : read({ pendingCommits, isOver: () => isOver })
    })
    const result = await orNullAfter(clock, CUT_HOLD.holdMsMax, reading)
    if (result === null || (await release()).includes(false)) throw expired
    return result
  } catch (error) {
    // A hold that cannot be released expires.
    if (!isOver) release().catch(() => {})
    throw error
  }
}

/** A deposed leader may have reported an old end offset, and a new coordinator was not held. */
function requireUnchanged(image: MetadataImage, before: readonly LedPartition[], used: readonly LedPartition[]): void {
  const lastOf = new Map(before.map(partition => [partition.topic.name, partition]))
  for (const { name, id, partitions } of image.topics()) {
    const last = lastOf.get(name)
    // The group offsets that were read may be those of a deleted topic with this name.
    const isReplaced = last !== undefined && last.topic.id !== id
    const hasGrown = INTERNAL_TOPICS.includes(name) && last?.index !== partitions.length - 1
    if (isReplaced || hasGrown) throw new Error(`topic ${name} was created during the cut`)
  }
  for (const partition of used) {
    if (image.topicById(partition.topic.id)?.partitions[partition.index]?.leaderEpoch !== partition.leaderEpoch)
      throw new Error(`${nameOf(partition)} changed its leader, or was deleted, during the cut`)
  }
}

/** Throws if a partition has no leader. */
function partitionsOf(image: MetadataImage): LedPartition[] {
  const all = Array.from(image.topics()).flatMap(topic =>
    topic.partitions.map(({ leader, leaderEpoch, uncleanEpoch = -1 }, index) => {
      return { topic, index, leader, leaderEpoch, uncleanEpoch, remote: image.remote.logOf(topic.id, index) }
    })
  )
  const [first, ...others] = all.filter(({ leader }) => leader < 0)
  if (first === undefined) return all
  const subject = others.length === 0 ? `${nameOf(first)} has` : `${nameOf(first)} and ${others.length} more have`
  throw new Error(`${subject} no leader: start a broker that has a replica, or delete the topic`)
}
