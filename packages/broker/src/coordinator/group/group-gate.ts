// The hook with which a mirror holds back the consumers of a group that still runs in another cluster.
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { isReadOnly } from '../../metadata/mirror-table.ts'
import type { MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'

export interface GroupUse {
  readonly groupId: string
  /** `share` is a heartbeat or an offset change of a share group. */
  readonly kind: 'join' | 'commit' | 'fetch' | 'share'
  /** The topics of the request. Empty if they are unknown, as for a pattern subscription. */
  readonly topics: readonly string[]
  /** False for a member of another protocol, such as a Kafka Connect worker. Default: true. */
  readonly isConsumer?: boolean
}

/** Resolves if the request may proceed. Otherwise it rejects with a retriable CoordinatorError. */
export type AdmitGroupUse = (use: GroupUse) => Promise<void>

type GateImage = Pick<MetadataImage, 'mirrors' | 'topics' | 'topicById'>

export class GroupGate {
  readonly admit: AdmitGroupUse
  /** The coordinator epoch in which each move was revoked. */
  readonly #revocations = new WeakMap<MovedGroup, number>()
  /** The id of one read-only topic of each deleted mirror, or null if it has none. Saves a scan for each request. */
  readonly #orphanIds = new WeakMap<MirrorLink, string | null>()
  readonly #image: GateImage
  readonly #epochOf: (groupId: string) => number | undefined

  constructor(image: GateImage, admit: AdmitGroupUse, coordinatorEpochOf: (groupId: string) => number | undefined) {
    this.admit = admit
    this.#image = image
    this.#epochOf = coordinatorEpochOf
  }

  /** Whether the group's requests need `admit`. False in a cluster without mirrors. */
  isGated(groupId: string): boolean {
    for (const { name, isPromoted } of this.#image.mirrors.links.values())
      if (!isPromoted && this.moveOf(name, groupId)?.laterTopics.length !== 0) return true
    for (const link of this.#image.mirrors.deletedLinks.values())
      if (this.#hasOrphans(link) && this.moveOf(link.name, groupId)?.laterTopics.length !== 0) return true
    return false
  }

  /** Whether a deleted mirror still has read-only topics. */
  #hasOrphans(link: MirrorLink): boolean {
    const knownId = this.#orphanIds.get(link)
    if (knownId === null) return false
    const isOrphan = (topic?: TopicImage): boolean => isReadOnly(topic) && topic?.mirror?.link === link.name
    if (knownId !== undefined && isOrphan(this.#image.topicById(knownId))) return true
    const orphan = [...this.#image.topics()].find(isOrphan)
    this.#orphanIds.set(link, orphan?.id ?? null)
    return orphan !== undefined
  }

  /** The group's move in this mirror, unless it is revoked. */
  moveOf(mirror: string, groupId: string): MovedGroup | undefined {
    const moved = this.#image.mirrors.movedGroups.get(mirror)?.get(groupId)
    const revokedIn = moved && this.#revocations.get(moved)
    return revokedIn !== undefined && revokedIn === this.#epochOf(groupId) ? undefined : moved
  }

  /**
   * Ignores a move that this broker is about to forget, until the coordinator epoch ends. For that long, even a request
   * to the controller that has failed may take effect.
   */
  revoke(groupId: string, moved: MovedGroup): void {
    this.#revocations.set(moved, this.#epochOf(groupId) ?? -1)
  }
}

export function topicNames(partitions: readonly { readonly topic: string }[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
