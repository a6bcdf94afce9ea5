// Gives a standby's job queues the progress and the schedules of the stored cut, on their coordinator. They can be too
// large for the metadata, so the coordinator *stages* (reads and keeps) them before each cut, which has only digests.
import { mark } from '@streambus/base'
import {
  decodeSection,
  importedProgress,
  type QueueRecord,
  SCHEDULES_SECTION,
  type SectionId,
  scheduleNames
} from '@streambus/protocol/group-records'
import { topicNames } from '../../coordinator/group/group-gate.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import { digestOf, isProgress, sectionDigest, sectionRecords } from '../../coordinator/group/queue-sections.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { StagedSection, StageRequest } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type Blocker, blocker } from '../blockers.ts'
import { type MirrorContext, topicsOf } from '../context.ts'
import { forcedMove, groupBlocker } from './blockers.ts'
import { copyGroupSettings } from './group-settings.ts'
import { copiesQueues, followedTopics, isImported, runsHere } from './local-groups.ts'
import { selectorOf } from './selection.ts'
import { SourceQueues, type SourceSection } from './source-queues.ts'

/** How long a cut waits for a new read of the source. After that, it uses the previous read. */
const STAGE_WAIT_MS = 1_000
const NO_SCHEDULES = {
  partition: SCHEDULES_SECTION,
  digest: digestOf(Buffer.alloc(0)),
  isRunning: false,
  bytes: Buffer.alloc(0)
}

type NamedSection = SourceSection & { readonly topic: string }

/** One section in the stored cut. `bytes` is undefined unless this coordinator has staged it. */
interface Target {
  readonly digest: string | undefined
  readonly offset: number | undefined
  readonly bytes: Buffer | undefined
}

/** Serves one mirror. */
export class QueueImporter {
  readonly #context: MirrorContext
  readonly #source: SourceQueues
  /** The sections of the stored and the pending cuts, by digest. */
  #staged = new Map<string, Buffer>()
  /**
   * The version of each section that was imported last. Comparing the stored state instead would repeat the import,
   * because a partition leader rewrites that state whenever it loads it, even for a metric.
   */
  readonly #imported = new WeakMap<GroupShard, Map<string, string>>()

  constructor(context: MirrorContext) {
    const { image, coordinators } = context
    this.#context = context
    // A new queue must not reach a cut before its settings, or a failover would discard its failed jobs.
    this.#source = new SourceQueues(context, (link, groupIds) => {
      const isFollowing = (id: string): boolean => !runsHere(image, link, coordinators.groups.runtime.shardOf(id), id)
      return copyGroupSettings(context, link, groupIds.filter(isFollowing))
    })
  }

  problems(): MirrorProblem[] {
    const { failure } = this.#source
    const message = `job queues cannot be copied, so a failover would repeat finished jobs and lack schedules: ${failure}`
    return failure === null ? [] : [{ kind: 'queues-unknown', subject: '', message }]
  }

  /** Resolves with the sections that the next cut may name. */
  async stage(link: MirrorLink, { groupIds, keptDigests }: StageRequest): Promise<StagedSection[]> {
    const { runtime } = this.#context.coordinators.groups
    // The source may have deleted a group whose schedules are still here.
    const scheduledIds = [...runtime.shards()].flatMap(({ schedules }) => [...schedules.groupIds()])
    const localIds = scheduledIds.filter(
      id => selectorOf(link).hasGroup(id) && this.#scheduledTopics(link, id).length > 0
    )
    await this.#source.refresh(link, new Set([...groupIds, ...localIds]), STAGE_WAIT_MS)
    const kept = new Set(keptDigests)
    this.#staged = new Map([...this.#staged].filter(([digest]) => kept.has(digest)))
    const localize = this.#localizer(link)
    return [...this.#source.latest].flatMap(([groupId, sections]) =>
      localize(groupId, sections).map(({ topicId, partition, digest, bytes }) => {
        this.#staged.set(digest, bytes)
        return { groupId, topicId, partition, digest }
      })
    )
  }

  /**
   * Imports the group's sections of the stored cut, without contact to the source. With `isExact`, also undoes what a
   * leader has changed by loading the state. Rejects with CoordinatorError.
   */
  async importCut(link: MirrorLink, groupId: string, topics: readonly string[], isExact = false): Promise<void> {
    const { image } = this.#context
    const ids = topics.flatMap(name => {
      const topic = image.topicByName(name)
      if (!copiesQueues(topic)) return []
      return [...topic.partitions.keys(), SCHEDULES_SECTION].map(partition => ({
        groupId,
        topicId: topic.id,
        partition
      }))
    })
    await Promise.all(ids.map(id => this.#importSection(link, id, isExact)))
  }

  #importSection(link: MirrorLink, id: SectionId, isExact: boolean): Promise<void> {
    const key = `${id.topicId} ${id.partition} ${id.groupId}`
    return this.#context.coordinators.groups.coordinator.queues.replace(id, (shard, write) => {
      const target = this.#targetOf(link, shard, id)
      if (target === null) return null
      const imported = this.#imported.get(shard) ?? new Map<string, string>()
      const version = `${target.digest} ${target.offset}`
      // Skip a version that was imported already, unless an offset reset here has changed it, which clears `ownerId`.
      if (!isExact && imported.get(key) === version && shard.share.store.get(id)?.ownerId != null) return null
      const records = wantedRecords(shard, id, target)
      const result = records === null ? null : write(records)
      if (target.bytes !== undefined && result?.response !== false)
        this.#imported.set(shard, imported.set(key, version))
      else imported.delete(key)
      return result
    })
  }

  /** Blocks a move while the group's progress or schedules in these topics differ from the source's. */
  async moveBlocker(link: MirrorLink, groupId: string, topics: readonly string[]): Promise<Blocker | null> {
    return this.#difference(link, groupId, await this.#sourceSections(link, groupId, topics))
  }

  /** A promotion also waits for schedules to stop at the source. With `isDryRun`, only that is checked. */
  async promotionBlockers(
    link: MirrorLink,
    groupId: string,
    topics: readonly string[],
    isDryRun: boolean
  ): Promise<Blocker[]> {
    const sections = await this.#sourceSections(link, groupId, topics)
    const remedy = `use \`streambus mirror switch ${link.name}\`, or remove them at the source`
    const blockers = sections
      .filter(({ isRunning }) => isRunning)
      .map(({ topic, topicId, partition, bytes }) => {
        const names = scheduleNames(decodeSection({ groupId, topicId, partition }, bytes)).join(', ')
        const cause = `the schedules of group ${groupId} (${names}) would add jobs in both clusters`
        return blocker('schedules-running', topic, { cause, remedy })
      })
    const difference = isDryRun ? null : await this.#difference(link, groupId, sections)
    return difference === null ? blockers : [...blockers, difference]
  }

  /** The group's current sections at the source, in those of the topics whose cuts have queues. */
  async #sourceSections(link: MirrorLink, groupId: string, topics: readonly string[]): Promise<NamedSection[]> {
    const { image } = this.#context
    const names = new Set(topics.filter(name => copiesQueues(image.topicByName(name))))
    if (names.size === 0) return []
    const sections = (await this.#source.read(link, [groupId])).get(groupId) ?? []
    return this.#localizer(link)(groupId, sections)
      .map(section => ({ ...section, topic: image.topicById(section.topicId)?.name ?? '' }))
      .filter(({ topic }) => names.has(topic))
  }

  async #difference(link: MirrorLink, groupId: string, sections: readonly NamedSection[]): Promise<Blocker | null> {
    const { image, coordinators } = this.#context
    await this.importCut(link, groupId, topicNames(sections), true)
    const shard = coordinators.groups.runtime.shardOf(groupId)
    const isBehind = sections.some(({ topicId, partition, digest }) => {
      const id = { groupId, topicId, partition }
      return (
        shard === null ||
        (this.#isFollowed(link, shard, id, image.topicById(topicId)) && sectionDigest(shard, id) !== digest)
      )
    })
    const cause = 'the stored cut lacks the latest state of its queue'
    const remedy = `try again after the next cut, or ${forcedMove(link, groupId)}`
    return isBehind ? groupBlocker('group-behind', groupId, { cause, remedy }) : null
  }

  /** What the stored cut has of a section. Null if the section is not imported. */
  #targetOf(link: MirrorLink, shard: GroupShard, id: SectionId): Target | null {
    const topic = this.#context.image.topicById(id.topicId)
    if (!copiesQueues(topic) || !this.#isFollowed(link, shard, id, topic)) return null
    const { queues, groups } = topic.cut
    const digest = queues.find(each => each.groupId === id.groupId && each.partition === id.partition)?.digest
    const offsets = groups.find(({ groupId, isShareGroup }) => isShareGroup && groupId === id.groupId)?.offsets
    const offset = offsets?.find(({ index }) => index === id.partition)?.offset
    return { digest, offset, bytes: digest === undefined ? undefined : this.#staged.get(digest) }
  }

  /** Schedules add jobs at the source until the promotion, even if their group has moved here. */
  #isFollowed(
    link: MirrorLink,
    shard: GroupShard,
    { groupId, partition }: SectionId,
    topic: TopicImage | undefined
  ): boolean {
    if (!isImported(link, topic)) return false
    return partition === SCHEDULES_SECTION || followedTopics(this.#context.image, link, shard, groupId)(topic.name)
  }

  /** Returns a function that gives a group's sections this cluster's topic ids, and omits those of other topics. */
  #localizer(link: MirrorLink): (groupId: string, sections: readonly SourceSection[]) => SourceSection[] {
    const localIds = new Map(
      topicsOf(this.#context.image, link.name).map(({ id, mirror }) => [mirror.sourceTopicId, id])
    )
    return (groupId, sections) => {
      const own = sections.flatMap(each => {
        const topicId = localIds.get(each.topicId)
        return topicId === undefined ? [] : [{ ...each, topicId }]
      })
      const deletedIds = this.#scheduledTopics(link, groupId).filter(id => !own.some(({ topicId }) => topicId === id))
      return [...own, ...deletedIds.map(topicId => ({ topicId, ...NO_SCHEDULES }))]
    }
  }

  /** The ids of the mirror's topics in which the group has schedules in this cluster. */
  #scheduledTopics(link: MirrorLink, groupId: string): string[] {
    const { image, coordinators } = this.#context
    const topicIds = coordinators.groups.runtime.shardOf(groupId)?.schedules.topicsOf(groupId).keys() ?? []
    return [...topicIds].filter(topicId => isImported(link, image.topicById(topicId)))
  }
}

/** The records that a section must have, or null if it stays as it is. */
function wantedRecords(
  shard: GroupShard,
  id: SectionId,
  { digest, offset, bytes }: Target
): readonly QueueRecord[] | null {
  const progress = shard.share.store.get(id)?.progress
  const isAtOffset = offset === undefined || offset === progress?.startOffset
  if (bytes !== undefined)
    return isAtOffset && sectionDigest(shard, id) === digest ? null : startingAt(id, decodeSection(id, bytes), offset)
  // This coordinator lacks the cut's section, for example after a failover. It keeps the older state, which still shows
  // which later jobs are finished, and moves only the start offset.
  if (isAtOffset || progress === undefined) return null
  mark('a standby moves the start of a queue without its staged state')
  return startingAt(id, sectionRecords(shard, id), offset)
}

/**
 * Gives a section the start offset of its cut, which was read later than the section. If the section covers the offsets
 * 100 to 149, a start offset of 120 keeps the states of the jobs, and one of 160 discards them.
 */
function startingAt(
  id: SectionId,
  records: readonly QueueRecord[],
  offset: number | undefined
): readonly QueueRecord[] {
  const progress = records.find(isProgress)?.value
  if (offset === undefined || progress == null) return records
  if (offset < progress.startOffset || offset >= progress.nextOffset || progress.ownerId === null)
    return [importedProgress(id, { startOffset: offset, nextOffset: offset, unfinishedCount: 0 })]
  return [...records.filter(each => !isProgress(each)), importedProgress(id, { ...progress, startOffset: offset })]
}
