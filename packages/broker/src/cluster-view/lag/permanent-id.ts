// Looks for evidence that a group id is permanent, although it looks as if a process had generated it for itself.
import type { GroupEvent, MemberFacts } from '@streambus/diagnosis/lag'

/** One process may have several members, but starts them within this time. */
const STARTUP_MS = 30_000

/** Whether the group has a static member, or more than one process has used it. */
export function showsPermanentId(members: readonly MemberFacts[], events: readonly GroupEvent[]): boolean {
  if (members.some(({ clientHost }) => clientHost !== members[0]?.clientHost)) return true
  // A process rejoins under the same client id after its session has expired, so that join is no second process.
  const expiredClients = new Set<string>()
  const startMs = events[0]?.timeMs ?? 0
  for (const event of events) {
    if (event.kind === 'expired') expiredClients.add(event.clientId)
    if (event.kind !== 'joined') continue
    if (event.instanceId !== null) return true
    if (event.timeMs - startMs >= STARTUP_MS && !expiredClients.has(event.clientId)) return true
  }
  return false
}
