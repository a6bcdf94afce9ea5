// Imports offsets into the groups that this broker coordinates.
import { mark } from '@streambus/base'
import type { PartitionOffset } from '@streambus/client'
import { topicNames } from '../../coordinator/group/group-gate.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import { respond } from '../../coordinator/runtime/shard.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type Advice, type Blocker, blocker, command, lagRemedy } from '../blockers.ts'
import { type MirrorContext, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { readSourceEnds } from '../promotion/source-ends.ts'
import { forcedMove, groupBlocker, sourceBlocker } from './blockers.ts'
import { copiesQueues, followedTopics, isImported, isStored, storeOffsets, type TopicOffset } from './local-groups.ts'
import { type KnownEnds, offsetsInRange, outOfRangeWarnings } from './out-of-range.ts'
import type { QueueImporter } from './queue-importer.ts'
import { isAwaited } from './selection.ts'
import { readGroups, type SourceGroup, type SourceQuery } from './source-groups.ts'
import type { GroupName } from './source-members.ts'

/** Keeps a batch of `__consumer_offsets` below 1 MiB, even with 4 KiB of metadata for each offset. */
const OFFSETS_PER_BATCH = 200
/**
 * An unchanged offset is committed again after this fraction of its retention, so that it does not expire here. With a
 * retention of 7 days, that is about every 17 hours.
 */
const REFRESH_FRACTION = 0.1

/** One read of the source's groups. */
export interface Snapshot {
  readonly link: MirrorLink
  readonly groups: readonly SourceGroup[]
  /** A read that starts later has a higher sequence. */
  readonly sequence: number
  /** The shards that were active when the read started. Another coordinator may have written to any other since. */
  readonly shards: ReadonlySet<GroupShard>
  /** This cluster's high watermarks, by `keyOf`. */
  readonly ends: ReadonlyMap<string, number>
  readonly sourceTopicIds: ReadonlyMap<string | null, string>
}

interface LastImport {
  readonly sequence: number
  /**
   * For each partition, the oldest offset that was not imported because its records were not copied yet. The newest
   * offset of a busy group is always ahead of the copy. If the copy is at 90 when the group commits 100, and at 110
   * when it commits 120, the second import therefore writes 100.
   */
  readonly deferred: ReadonlyMap<string, PartitionOffset>
}

/** Serves one mirror. */
export class Importer {
  readonly #context: MirrorContext
  readonly #copier: Pick<Copier, 'progress'>
  readonly #lastImports = new WeakMap<GroupShard, Map<string, LastImport>>()
  readonly #queues: QueueImporter
  readonly #sourceEnds = new WeakMap<Snapshot, Promise<KnownEnds>>()
  #sequence = 0

  constructor(context: MirrorContext, copier: Pick<Copier, 'progress'>, queues: QueueImporter) {
    this.#context = context
    this.#queues = queues
    this.#copier = copier
  }

  async read(link: MirrorLink, query: SourceQuery): Promise<Snapshot> {
    const { source, coordinators, image } = this.#context
    const start = { link, sequence: ++this.#sequence, shards: new Set(coordinators.groups.runtime.shards()) }
    const groups = await readGroups(source(link), query)
    const allNames = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)))
    const names = link.isStandby ? [] : [...allNames].filter(name => isImported(link, image.topicByName(name)))
    if (names.length === 0) return { ...start, groups, ends: new Map(), sourceTopicIds: new Map() }
    const [{ topics }, progress] = await Promise.all([source(link).metadata(names), this.#copier.progress(link.name)])
    const ends = new Map(progress.map(each => [keyOf(each.topicId, each.index), each.highWatermark]))
    return { ...start, groups, ends, sourceTopicIds: new Map(topics.map(({ name, topicId }) => [name, topicId])) }
  }

  /** Imports those of the group's offsets whose records are here. Resolves with the coordinator's error, if any. */
  async import(snapshot: Snapshot, group: SourceGroup): Promise<Blocker[]> {
    const { link, sequence } = snapshot
    const { image } = this.#context
    if (link.isStandby) return this.#importCut(link, group, topicNames(group.offsets))
    // All batches of this import use the offsets that were deferred before it.
    let earlier: LastImport['deferred'] | undefined
    return this.#write(link, group, shard => {
      const lastImports = this.#lastImports.get(shard) ?? new Map<string, LastImport>()
      const last = lastImports.get(group.groupId)
      if (!snapshot.shards.has(shard) || (last?.sequence ?? 0) > sequence || group.offsets.length === 0) return []
      earlier ??= last?.deferred
      const deferred = new Map<string, PartitionOffset>()
      this.#lastImports.set(shard, lastImports.set(group.groupId, { sequence, deferred }))
      return group.offsets.flatMap(newest => {
        const topic = image.topicByName(newest.topic)
        if (!isImported(link, topic)) return []
        if (this.#isCopied(snapshot, newest)) return [{ ...newest, topic }]
        mark('a mirrored offset waits for its records')
        const key = keyOf(topic.id, newest.partition)
        const oldest = earlier?.get(key) ?? newest
        const isReady = this.#isCopied(snapshot, oldest)
        deferred.set(key, isReady || newest.offset < oldest.offset ? newest : oldest)
        return isReady ? [{ ...oldest, topic }] : []
      })
    })
  }

  /** Imports the offsets of a standby's stored cut. Needs no contact with the source. */
  async importCut(link: MirrorLink, includes: (groupId: string) => boolean): Promise<Blocker[]> {
    const entries = topicsOf(this.#context.image, link.name).flatMap(({ name, cut }) =>
      // A queue with only schedules has no offsets.
      [...(cut?.groups ?? []), ...(cut?.queues ?? []).map(({ groupId }) => ({ groupId, isShareGroup: true }))]
        .filter(({ groupId }) => includes(groupId))
        .map(group => ({ name, group }))
    )
    const results = Array.from(
      Map.groupBy(entries, ({ group }) => group.groupId),
      ([groupId, own]) => {
        const isShareGroup = own.some(({ group }) => group.isShareGroup)
        return this.#importCut(link, { groupId, isShareGroup }, [...new Set(own.map(({ name }) => name))])
      }
    )
    return (await Promise.all(results)).flat()
  }

  /** Imports the group's offsets, unless `isDryRun`. Resolves with the reason why it cannot continue here, if any. */
  async importFinal(snapshot: Snapshot, original: SourceGroup, isDryRun = false): Promise<Blocker | null> {
    const { link } = snapshot
    const { image, source } = this.#context
    const isAhead = this.#offsetsAhead(snapshot, original).length > 0
    const group = isAhead
      ? { ...original, offsets: offsetsInRange(image, link, original, await this.#endsOf(snapshot)) }
      : original
    const offsets = this.followedOffsets(link, group)
    // In these topics, only the start offsets of a share group are copied, so it would repeat later completed records.
    const mirrored = offsets.filter(({ topic: name }) => {
      const topic = image.topicByName(name)
      return isImported(link, topic) && !copiesQueues(topic)
    })
    const [rejection] = isDryRun ? [] : await this.import(snapshot, group)
    const problem = (await sourceBlocker(source(link), link, { ...group, offsets: mirrored })) ?? rejection
    const reason = this.#difference(snapshot, { ...group, offsets }, isDryRun)
    const blocking = problem ?? (reason === null ? null : groupBlocker('group-behind', group.groupId, reason))
    if (blocking !== null || isDryRun || !group.isShareGroup) return blocking
    return this.#queues.moveBlocker(link, group.groupId, topicNames(offsets))
  }

  /** The offsets that the group still takes from the source. */
  followedOffsets(link: MirrorLink, { groupId, offsets }: SourceGroup): PartitionOffset[] {
    const { image, coordinators } = this.#context
    const isFollowed = followedTopics(image, link, coordinators.groups.runtime.shardOf(groupId), groupId)
    return offsets.filter(({ topic }) => isFollowed(topic))
  }

  /** Reports the offsets that `importFinal` would leave out. */
  async warnings(snapshot: Snapshot): Promise<MirrorProblem[]> {
    const { image } = this.#context
    const groups = snapshot.groups.filter(group =>
      this.#offsetsAhead(snapshot, group).some(({ topic }) => image.topicByName(topic) !== undefined)
    )
    const ends = groups.length === 0 ? new Map() : await this.#endsOf(snapshot)
    return groups.flatMap(group => outOfRangeWarnings(image, snapshot.link, group, ends))
  }

  /** The offsets of a group without members that wait for their records or their topic. */
  #offsetsAhead(snapshot: Snapshot, group: SourceGroup): PartitionOffset[] {
    const { link } = snapshot
    const { image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(group.groupId)
    if (group.state !== 'empty' || shard === null) return []
    return this.followedOffsets(link, group).filter(each => {
      const topic = image.topicByName(each.topic)
      if (!isImported(link, topic)) return isAwaited(image, link, each.topic)
      return !this.#isCopied(snapshot, each) && !isStored(shard, group.groupId, { ...each, topic })
    })
  }

  /** Reads the source's end offsets once for all groups, and after their offsets. Empty if that fails. */
  #endsOf(snapshot: Snapshot): Promise<KnownEnds> {
    const read = async (): Promise<KnownEnds> => {
      const names = topicNames(snapshot.groups.flatMap(group => this.#offsetsAhead(snapshot, group)))
      const ends = await readSourceEnds(
        this.#context.source(snapshot.link),
        names.map(name => ({ name }))
      )
      return new Map(typeof ends === 'string' ? [] : names.map(name => [name, ends.get(name) ?? null]))
    }
    const reading = this.#sourceEnds.get(snapshot) ?? read()
    this.#sourceEnds.set(snapshot, reading)
    return reading
  }

  /** Why the group's offsets here differ from the source's. With `isDryRun`, ignores those that could be imported. */
  #difference(snapshot: Snapshot, { groupId, offsets }: SourceGroup, isDryRun: boolean): Advice | null {
    const { link } = snapshot
    const { image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(groupId)
    if (shard === null) return { cause: 'its coordinator in this cluster is changing', remedy: 'try again' }
    for (const each of offsets) {
      if (isAwaited(image, link, each.topic)) {
        const status = command('mirror status', link.name)
        const remedy = link.isPaused
          ? lagRemedy(link)
          : `correct what ${status} reports about it, or ${forcedMove(link, groupId)}`
        return { cause: `topic ${each.topic} is not mirrored yet`, remedy }
      }
      const topic = image.topicByName(each.topic)
      if (!isImported(link, topic) || isStored(shard, groupId, { ...each, topic })) continue
      const isRecreated =
        (snapshot.sourceTopicIds.get(topic.name) ?? topic.mirror?.sourceTopicId) !== topic.mirror?.sourceTopicId
      if (topic.mirror?.state === 'failed' || isRecreated) {
        const remedy = `run ${command('mirror recopy', link.name, topic.name)}, or ${forcedMove(link, groupId)}`
        return {
          cause: `the copy of topic ${topic.name} ${isRecreated ? 'is of a topic that the source has deleted' : 'has failed'}`,
          remedy
        }
      }
      if (isDryRun && this.#isCopied(snapshot, each)) continue
      const cause = `the mirror has not reached its offset ${each.offset} in partition ${each.partition} of ${topic.name}`
      return { cause, remedy: lagRemedy(link) }
    }
    return null
  }

  /** Frees the state of the groups that a complete snapshot does not have. */
  prune({ shards, groups, sequence }: Snapshot): void {
    const groupIds = new Set(groups.map(({ groupId }) => groupId))
    for (const shard of shards) {
      const lastImports = this.#lastImports.get(shard)
      for (const [groupId, last] of lastImports ?? [])
        if (last.sequence < sequence && !groupIds.has(groupId)) lastImports?.delete(groupId)
    }
  }

  /** False for a failed or re-created topic, because the source's offset may refer to other records. */
  #isCopied({ ends, sourceTopicIds }: Snapshot, { topic: name, partition, offset }: PartitionOffset): boolean {
    const topic = this.#context.image.topicByName(name)
    if (topic?.mirror?.state !== 'mirroring' || topic.mirror.sourceTopicId !== sourceTopicIds.get(name)) return false
    return offset <= (ends.get(keyOf(topic.id, partition)) ?? -1)
  }

  async #importCut(link: MirrorLink, group: GroupName, topics: readonly string[]): Promise<Blocker[]> {
    const offsetsIn = (name: string): TopicOffset[] => {
      const topic = this.#context.image.topicByName(name)
      if (!isImported(link, topic)) return []
      return (topic.cut?.groups.find(({ groupId }) => groupId === group.groupId)?.offsets ?? [])
        .filter(({ index, offset }) => index < topic.partitions.length && offset <= (topic.cut?.endOffsets[index] ?? 0))
        .map(({ index, offset, metadata }) => ({ topic, partition: index, offset, metadata }))
    }
    const error = group.isShareGroup
      ? await this.#queues.importCut(link, group.groupId, topics).then(
          () => null,
          (failure: unknown) => typeConflict(group, failure)
        )
      : null
    return error === null ? this.#write(link, group, () => topics.flatMap(offsetsIn)) : rejected(group, error)
  }

  /**
   * Writes the offsets that `select` returns, in batches. `select` runs synchronously with each write, so that no move,
   * promotion or newer import can make its result stale.
   */
  async #write(link: MirrorLink, group: GroupName, select: (shard: GroupShard) => TopicOffset[]): Promise<Blocker[]> {
    const { image, coordinators, settings } = this.#context
    const { groupId } = group
    const refreshMs = settings()['offsets.retention.minutes'] * 60_000 * REFRESH_FRACTION
    let hasMore = false
    const error = await coordinators.groups.runtime
      .execute<Advice | null>(groupId, (shard, nowMs) => {
        const isFollowed = followedTopics(image, link, shard, groupId)
        const changes = select(shard).filter(
          each => isFollowed(each.topic.name) && !isStored(shard, groupId, each, nowMs - refreshMs)
        )
        hasMore = changes.length > OFFSETS_PER_BATCH
        if (changes.length === 0) return respond(null)
        const result = storeOffsets(shard, group, changes.slice(0, OFFSETS_PER_BATCH), nowMs)
        return { ...result, response: result.response === null ? null : commitFailure(result.response, changes) }
      })
      .catch((failure: unknown) => typeConflict(group, failure))
    if (error === null) return hasMore ? this.#write(link, group, select) : []
    return rejected(group, error)
  }
}

function commitFailure(error: string, offsets: readonly TopicOffset[]): Advice {
  if (error !== 'OFFSET_METADATA_TOO_LARGE') return { cause: error, remedy: 'try again' }
  const length = offsets.reduce((longest, { metadata = '' }) => Math.max(longest, metadata.length), 0)
  const remedy = `run ${command('config set broker default', `offset.metadata.max.bytes=${length}`)}`
  return { cause: 'their metadata is too large', remedy }
}

/** The advice for a group that has another type here. Rethrows other errors, which the caller retries. */
function typeConflict({ groupId, isShareGroup }: GroupName, failure: unknown): Advice {
  if (!(failure instanceof CoordinatorError) || failure.errorName !== 'GROUP_ID_NOT_FOUND') throw failure
  const deletion = command(isShareGroup ? 'group delete' : 'queues delete', groupId)
  return { cause: failure.message, remedy: `delete it in this cluster with ${deletion}` }
}

function rejected({ groupId }: GroupName, { cause, remedy }: Advice): Blocker[] {
  return [blocker('group-rejected', groupId, { cause: `offsets of group ${groupId} are rejected: ${cause}`, remedy })]
}

function keyOf(topicId: string, partition: number): string {
  return `${topicId} ${partition}`
}
