// Confirms that this broker still leads partitions before it reports that their logs lack something.
import { Errors } from '@streambus/protocol'
import type { Leadership } from '../replica/leadership.ts'

/** A partition's response that is valid only if `leader` is still the current leader. */
export interface Unconfirmed {
  readonly leader: Leadership
  readonly response: { readonly errorCode: number }
}

/**
 * Overwrites the responses of stale leaders with a retriable error and the fields of `cleared`. Costs one request to
 * the controller, however many partitions there are.
 */
export async function confirmLeaders(responses: readonly Unconfirmed[], cleared: object = {}): Promise<void> {
  const replicated = responses.filter(({ leader }) => leader.inSync !== null)
  const isUpToDate = await replicated[0]?.leader.inSync?.isUpToDate()
  for (const { leader, response } of replicated) {
    const error = leader.endedBy ?? (isUpToDate === true ? null : 'NOT_LEADER_OR_FOLLOWER')
    if (error !== null) Object.assign(response, cleared, { errorCode: Errors[error].code })
  }
}
