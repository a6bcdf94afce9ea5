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

/** Resolves if the request may proceed. Otherwise it rejects with a retriable CoordinatorError. */
export type AdmitGroupUse = (use: GroupUse) => Promise<void>

export class GroupGate {
  readonly admit: AdmitGroupUse
  /** The coordinator epoch in which each move was revoked. */
  readonly #revocations = new WeakMap<MovedGroup, number>()
  readonly #mirrors: MirrorTable
  readonly #epochOf: (groupId: string) => number | undefined

  constructor(mirrors: MirrorTable, admit: AdmitGroupUse, coordinatorEpochOf: (groupId: string) => number | undefined) {
    this.admit = admit
    this.#mirrors = mirrors
    this.#epochOf = coordinatorEpochOf
  }

  /** Whether the group's requests need `admit`. False in a cluster without mirrors. */
  isGated(groupId: string): boolean {
    for (const { name, isPromoted } of this.#mirrors.links.values())
      if (!isPromoted && this.moveOf(name, groupId)?.laterTopics.length !== 0) return true
    return false
  }

  /** The group's move in this mirror, unless it is revoked. */
  moveOf(mirror: string, groupId: string): MovedGroup | undefined {
    const moved = this.#mirrors.movedGroups.get(mirror)?.get(groupId)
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
