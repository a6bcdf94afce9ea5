// Gives a standby's job queues the progress and the schedules of the stored cut, on their coordinator. They can be too
// large for the metadata, so the coordinator *stages* (reads and keeps) them before each cut, which has only digests.
import { mark } from '@streambus/base'
import {
  decodeSection,
  importedProgress,
  type QueueRecord,
  SCHEDULES_SECTION,
  type SectionId
} from '@streambus/protocol/group-records'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import { digestOf, isProgress, sectionDigest, sectionRecords } from '../../coordinator/group/queue-sections.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { StagedSection, StageRequest } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type MirrorContext, topicsOf } from '../context.ts'
import { blocker } from './blockers.ts'
import { copyGroupSettings } from './group-settings.ts'
import { copiesQueues, followedTopics, isImported, runsHere } from './local-groups.ts'
import { selectorOf } from './selection.ts'
import { SourceQueues, type SourceSection } from './source-queues.ts'

/** After this time, a cut gets the previous read of the source. */
const STAGE_WAIT_MS = 1_000
const NO_SCHEDULES = { partition: SCHEDULES_SECTION, digest: digestOf(Buffer.alloc(0)), bytes: Buffer.alloc(0) }

/** Serves one mirror. */
export class QueueImporter {
  readonly #context: MirrorContext
  readonly #source: SourceQueues
  /** The sections of the stored and the pending cuts, by digest. */
  #staged = new Map<string, Buffer>()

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
      localize(groupId, sections).map(({ bytes, ...section }) => {
        this.#staged.set(section.digest, bytes)
        return { groupId, ...section }
      })
    )
  }

  /** Imports the group's sections of the stored cut, without contact to the source. Rejects with CoordinatorError. */
  async importCut(link: MirrorLink, groupId: string, topics: readonly string[]): Promise<void> {
    const { image, coordinators } = this.#context
    const ids = topics.flatMap(name => {
      const topic = image.topicByName(name)
      if (!copiesQueues(topic)) return []
      return [...topic.partitions.keys(), SCHEDULES_SECTION].map(partition => ({
        groupId,
        topicId: topic.id,
        partition
      }))
    })
    const { queues } = coordinators.groups.coordinator
    await Promise.all(ids.map(id => queues.replace(id, shard => this.#wanted(link, shard, id))))
  }

  /** Blocks a move or a promotion while the group's progress or schedules in these topics differ from the source's. */
  async blockers(link: MirrorLink, groupId: string, topics: readonly string[]): Promise<MirrorProblem[]> {
    const { image, coordinators } = this.#context
    const names = topics.filter(name => copiesQueues(image.topicByName(name)))
    if (names.length === 0) return []
    const sections = (await this.#source.read(link, [groupId])).get(groupId) ?? []
    await this.importCut(link, groupId, names)
    const shard = coordinators.groups.runtime.shardOf(groupId)
    const isBehind = this.#localizer(link)(groupId, sections).some(({ topicId, partition, digest }) => {
      const [id, topic] = [{ groupId, topicId, partition }, image.topicById(topicId)]
      if (topic === undefined || !names.includes(topic.name)) return false
      return shard === null || (this.#isFollowed(link, shard, id, topic) && sectionDigest(shard, id) !== digest)
    })
    return isBehind ? [blocker('group-behind', groupId, 'the stored cut lacks the latest state of its queue')] : []
  }

  /** The records that a section must have, or null if it stays as it is. */
  #wanted(link: MirrorLink, shard: GroupShard, id: SectionId): readonly QueueRecord[] | null {
    const topic = this.#context.image.topicById(id.topicId)
    if (!copiesQueues(topic) || !this.#isFollowed(link, shard, id, topic)) return null
    const { queues, groups } = topic.cut
    const digest = queues.find(each => each.groupId === id.groupId && each.partition === id.partition)?.digest
    const offsets = groups.find(({ groupId, isShareGroup }) => isShareGroup && groupId === id.groupId)?.offsets
    const offset = offsets?.find(({ index }) => index === id.partition)?.offset
    const progress = shard.share.store.get(id)?.progress
    const isAtOffset = offset === undefined || offset === progress?.startOffset
    const bytes = digest === undefined ? undefined : this.#staged.get(digest)
    if (bytes !== undefined)
      return isAtOffset && sectionDigest(shard, id) === digest ? null : startingAt(id, decodeSection(id, bytes), offset)
    // Another coordinator has staged this cut, or none has. The older state still tells which later jobs are finished.
    if (isAtOffset || progress === undefined) return null
    mark('a standby moves the start of a queue without its staged state')
    return startingAt(id, sectionRecords(shard, id), offset)
  }

  /** Schedules add jobs at the source until the promotion, even if their group has moved here. */
  #isFollowed(link: MirrorLink, shard: GroupShard, { groupId, partition }: SectionId, topic: TopicImage): boolean {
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

/** A cut's offset is newer than its sections. If it is outside their range, none of their details apply. */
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
