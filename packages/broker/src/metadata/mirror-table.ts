// The mirrors of other clusters, with their moved groups, their copied users and the source's leader epochs.
import type { SourceLog } from '../rpc/mirror/copy-shapes.ts'
import type { TopicCut } from '../rpc/mirror/cut-shapes.ts'
import type { MovedGroup } from '../rpc/mirror/group-shapes.ts'
import type { MirrorLink, TopicMirror, UserCopy } from '../rpc/mirror/link-shapes.ts'
import type { Rewind } from '../rpc/mirror/rewind-shapes.ts'

/** Each record replaces an entry, or with null removes it. */
export type MirrorTableRecord =
  | { readonly type: 'mirror-link'; readonly name: string; readonly link: MirrorLink | null }
  | { readonly type: 'mirror-user'; readonly user: string; readonly copy: UserCopy | null }
  | {
      readonly type: 'mirror-group'
      readonly link: string
      readonly groupId: string
      readonly group: MovedGroup | null
    }
  | {
      readonly type: 'mirror-partition'
      readonly topicId: string
      readonly index: number
      readonly source: SourceLog | null
    }

/** Each record replaces one of a topic's `MirrorFields`. */
export type MirrorFieldRecord =
  | { readonly type: 'mirror-topic'; readonly topicId: string; readonly mirror: TopicMirror | null }
  | { readonly type: 'mirror-cut'; readonly topicId: string; readonly cut: TopicCut | null }
  | { readonly type: 'topic-rewinds'; readonly topicId: string; readonly rewinds: readonly Rewind[] }

export interface MirrorFields {
  readonly mirror?: TopicMirror | undefined
  /** Where the readable records of a standby's topic end. */
  readonly cut?: TopicCut | undefined
  /** Oldest first. */
  readonly rewinds?: readonly Rewind[] | undefined
}

export function isReadOnly(topic: MirrorFields | undefined): boolean {
  return topic?.mirror !== undefined && topic.mirror.state !== 'promoted'
}

/** Whether the mirror exists and copies from its source. */
export function isActive(link: MirrorLink | undefined): boolean {
  return link !== undefined && !link.isPaused && !link.isPromoted
}

export function mirrorFieldOf(record: MirrorFieldRecord): MirrorFields {
  if (record.type === 'mirror-topic') return { mirror: record.mirror ?? undefined }
  return record.type === 'mirror-cut' ? { cut: record.cut ?? undefined } : { rewinds: record.rewinds }
}

export function* mirrorFieldRecords(
  topicId: string,
  { mirror, cut, rewinds }: MirrorFields
): Generator<MirrorFieldRecord> {
  if (mirror !== undefined) yield { type: 'mirror-topic', topicId, mirror }
  if (cut !== undefined) yield { type: 'mirror-cut', topicId, cut }
  if (rewinds !== undefined) yield { type: 'topic-rewinds', topicId, rewinds }
}

/** A read-only topic whose mirror does not exist in this cluster. */
export type OrphanedTopic = Readonly<Record<'name' | 'mirror', string>>

export function orphanedTopics(image: {
  readonly mirrors: MirrorTable
  topics(): Iterable<MirrorFields & { readonly name: string }>
}): OrphanedTopic[] {
  return [...image.topics()]
    .filter(isReadOnly)
    .map(({ name, mirror }) => ({ name, mirror: mirror?.link ?? '' }))
    .filter(({ mirror }) => !image.mirrors.links.has(mirror))
}

/** The brokers that may store a standby's next cut, by becoming the active controller. Empty without a standby. */
export function standbyBrokerIds({
  mirrors,
  brokers
}: {
  readonly mirrors: MirrorTable
  readonly brokers: ReadonlyMap<number, { readonly nodeId: number; readonly isFenced: boolean }>
}): number[] {
  if (![...mirrors.links.values()].some(({ isStandby, isPromoted }) => isStandby && !isPromoted)) return []
  return [...brokers.values()].filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId)
}

/**
 * Whether only a standby, or a former one, has this record. A snapshot of an earlier release lacks `wasStandby`, and
 * may have just the topics of a deleted mirror.
 */
export function isStandbyRecord(record: MirrorTableRecord | MirrorFieldRecord): boolean {
  // A primary has a paused mirror during a switch, which may still be cancelled.
  if (record.type === 'mirror-link') return record.link?.isStandby === true && !record.link.isPaused
  if (record.type === 'mirror-cut') return record.cut !== null
  return record.type === 'mirror-topic' && record.mirror?.promotion?.groups !== undefined
}

/** How many deleted mirrors the metadata remembers. */
export const DELETED_LINKS_MAX = 20

/** Deletes a mirror. If the mirror is already deleted, the record removes it from `deletedLinks`. */
export function linkRemoval(name: string): MirrorTableRecord {
  return { type: 'mirror-link', name, link: null }
}

export class MirrorTable {
  /** Whether this cluster has ever been a standby. Stays true after the mirror and its topics are deleted. */
  wasStandby = false
  readonly links = new Map<string, MirrorLink>()
  /** The mirrors that were deleted before their promotion, oldest first. What they have copied may still exist. */
  readonly deletedLinks = new Map<string, MirrorLink>()
  /** By mirror name and group id. */
  readonly movedGroups = new Map<string, Map<string, MovedGroup>>()
  /** By topic id and partition index. */
  readonly sourceLogs = new Map<string, Map<number, SourceLog>>()
  /** By username. An entry outlives its mirror, so that a new mirror of the same source continues the copy. */
  readonly userCopies = new Map<string, UserCopy>()

  apply(record: MirrorTableRecord): null {
    if (record.type === 'mirror-group') setNested(this.movedGroups, record.link, record.groupId, record.group)
    else if (record.type === 'mirror-partition') setNested(this.sourceLogs, record.topicId, record.index, record.source)
    else if (record.type === 'mirror-user') setEntry(this.userCopies, record.user, record.copy)
    else this.#setLink(record.name, record.link)
    return null
  }

  #setLink(name: string, link: MirrorLink | null): void {
    const previous = this.links.get(name)
    setEntry(this.links, name, link)
    this.deletedLinks.delete(name)
    if (link !== null) return
    this.movedGroups.delete(name)
    if (previous?.isPromoted === false) this.deletedLinks.set(name, previous)
    for (const oldest of [...this.deletedLinks.keys()].slice(0, -DELETED_LINKS_MAX)) this.deletedLinks.delete(oldest)
  }

  *records(): Generator<MirrorTableRecord> {
    for (const [name, link] of this.deletedLinks)
      yield* [{ type: 'mirror-link', name, link } as const, linkRemoval(name)]
    for (const [name, link] of this.links) yield { type: 'mirror-link', name, link }
    for (const [link, groups] of this.movedGroups)
      for (const [groupId, group] of groups) yield { type: 'mirror-group', link, groupId, group }
    for (const [topicId, logs] of this.sourceLogs)
      for (const [index, source] of logs) yield { type: 'mirror-partition', topicId, index, source }
    for (const [user, copy] of this.userCopies) yield { type: 'mirror-user', user, copy }
  }

  clear(): void {
    this.wasStandby = false
    for (const table of [this.links, this.deletedLinks, this.movedGroups, this.sourceLogs, this.userCopies])
      table.clear()
  }
}

function setNested<Key, Value>(table: Map<string, Map<Key, Value>>, name: string, key: Key, value: Value | null): void {
  const entries = table.get(name) ?? new Map<Key, Value>()
  setEntry(entries, key, value)
  setEntry(table, name, entries.size === 0 ? null : entries)
}

function setEntry<Key, Value>(table: Map<Key, Value>, key: Key, value: Value | null): void {
  if (value === null) table.delete(key)
  else table.set(key, value)
}
