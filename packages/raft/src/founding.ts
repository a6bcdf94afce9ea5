// Cluster bootstrap: the first initial voter discovers the others, and the cluster can be created only once.
import type { Clock } from '@streambus/base'
import type { Member } from './core/entry.ts'
import type { Welcome } from './transport/handshake.ts'

const RETRY_MS = 100

export interface FoundingOptions {
  /** The addresses of the initial voters. Every node must have the same list. */
  readonly founders: readonly string[]
  readonly self: Member
  readonly clock: Clock
  meet(address: string): Promise<Welcome>
}

/**
 * Returns the initial voters if this node should bootstrap the cluster, which only the first in the list does. Waits
 * for a handshake with all others. If one already belongs to a cluster, this node has lost its disk and must be added
 * again, so the result is null.
 */
export async function firstMembers(options: FoundingOptions): Promise<readonly Member[] | null> {
  const { founders, self, clock } = options
  if (founders.length === 0) return null
  if (founders.length === 1) return [self]
  if (founders[0] !== self.address) return null
  const others = await Promise.all(
    founders.slice(1).map(async address => {
      for (;;) {
        const welcome = await options.meet(address).catch(() => null)
        if (welcome !== null) return { id: welcome.id, address, isNew: welcome.isNew }
        await new Promise<void>(resolve => clock.after(RETRY_MS, resolve))
      }
    })
  )
  if (others.some(({ isNew }) => !isNew)) return null
  return [self, ...others.map(({ id, address }) => ({ id, address }))]
}
