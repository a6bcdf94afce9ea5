// Commits offsets of a group that nobody reads with at the moment, for the web console.
import type { ErrorName } from '@streambus/protocol'
import type { Commands } from '../controller/controller.ts'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import type { Groups } from '../coordinator/group/groups.ts'

export interface NewOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** Not as a member: refused as long as there are any. */
const NOBODY = { memberId: '', instanceId: null, epoch: -1, apiVersion: 9 }
const HAS_MEMBERS: ReadonlySet<ErrorName> = new Set(['UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION', 'STALE_MEMBER_EPOCH'])

/** A sentence for each that was not committed, else null. */
export async function commitOffsets(
  running: { readonly controller: Commands; readonly coordinators: { readonly groups: Groups } } | null,
  groupId: string,
  offsets: readonly NewOffset[]
): Promise<readonly (string | null)[]> {
  if (running === null) return offsets.map(() => 'The broker starts or stops: try again.')
  const { controller, coordinators } = running
  const commits = offsets.map(each => {
    const topicId = controller.image.topicByName(each.topic)?.id ?? ''
    return { ...each, topicId, leaderEpoch: -1, metadata: null }
  })
  try {
    const errors = await coordinators.groups.coordinator.commitOffsets(groupId, NOBODY, { commits, retentionMs: -1 })
    return errors.map(textOf)
  } catch (error) {
    return offsets.map(() => textOf(errorNameOf(error)))
  }
}

function textOf(error: ErrorName): string | null {
  if (error === 'NONE') return null
  if (HAS_MEMBERS.has(error)) return 'A consumer is connected: stop the consumers of the group first.'
  return `The broker refuses it (${error}).`
}
