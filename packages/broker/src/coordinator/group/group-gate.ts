// The hook with which a mirror holds back the consumers of a group that still runs in another cluster.
import type { MirrorTable } from '../../metadata/mirror-table.ts'
import type { MovedGroup } from '../../rpc/mirror/group-shapes.ts'

export interface GroupUse {
  readonly groupId: string
  /** `share` is a heartbeat or an offset change of a share group. */
  readonly kind: 'join' | 'commit' | 'fetch' | 'share'
  /** The topics of the request. Empty if they are unknown, as for a pattern subscription. */
  readonly topics: readonly string[]
}

export class GroupGate {
  /** Resolves if the request may proceed. Otherwise it rejects with a retriable CoordinatorError. */
  admit: (use: GroupUse) => Promise<void> = () => Promise.resolve()
  /**
   * The moves that this broker has begun to forget, with its leader epoch as their coordinator. Until that epoch ends,
   * even a request to the controller that has failed may take effect.
   */
  readonly revokedMoves = new WeakMap<MovedGroup, number>()
  readonly #mirrors: MirrorTable

  constructor(mirrors: MirrorTable) {
    this.#mirrors = mirrors
  }

  /** Whether the group's requests need `admit`. False in a cluster without mirrors. */
  isGated(groupId: string): boolean {
    for (const { name, isPromoted } of this.#mirrors.links.values())
      if (!isPromoted && this.moveOf(name, groupId)?.laterTopics.length !== 0) return true
    return false
  }

  /** The group's move in this mirror, unless it has ever been revoked. */
  moveOf(mirror: string, groupId: string): MovedGroup | undefined {
    const moved = this.#mirrors.movedGroups.get(mirror)?.get(groupId)
    return moved !== undefined && this.revokedMoves.has(moved) ? undefined : moved
  }
}

export function topicNames(partitions: readonly { readonly topic: string }[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
