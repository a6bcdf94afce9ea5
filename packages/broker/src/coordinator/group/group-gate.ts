// The hook with which a mirror holds back the consumers of a group that still runs in another cluster.
import type { MirrorTable } from '../../metadata/mirror-table.ts'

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
  readonly #mirrors: MirrorTable
  readonly #holds = new Set<{ readonly groupIds: ReadonlySet<string>; readonly change: Promise<unknown> }>()

  constructor(mirrors: MirrorTable) {
    this.#mirrors = mirrors
  }

  /** Whether the group's requests need `admit`. False in a cluster without mirrors. */
  isGated(groupId: string): boolean {
    for (const { groupIds } of this.#holds) if (groupIds.has(groupId)) return true
    const { links, movedGroups } = this.#mirrors
    for (const { name, isPromoted } of links.values())
      if (!isPromoted && movedGroups.get(name)?.get(groupId)?.laterTopics.length !== 0) return true
    return false
  }

  /** Gates these groups, although they have moved, until `change` settles. */
  hold(groupIds: readonly string[], change: Promise<unknown>): Promise<unknown> {
    const hold = { groupIds: new Set(groupIds), change }
    this.#holds.add(hold)
    return change.finally(() => this.#holds.delete(hold))
  }

  /** Resolves once the current holds of the group have ended. */
  released(groupId: string): Promise<unknown> {
    return Promise.allSettled([...this.#holds].filter(hold => hold.groupIds.has(groupId)).map(hold => hold.change))
  }
}

export function topicNames(partitions: readonly { readonly topic: string }[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
