// Decides where a share partition continues after its state is loaded.

import type { ShareGroupSettings } from '../config/share-group.ts'
import { epochEnd, offsetForTimestamp } from '../replica/across-tiers.ts'
import type { Replica } from '../replica/replica.ts'
import type { ShareProgress } from '../rpc/share-state.ts'

/** The offset at which reading resumes after the state is loaded. Throws log read errors (see `isUnreadable`). */
export function resumeOffset(replica: Replica, stored: ShareProgress, settings: ShareGroupSettings): number {
  if (stored.startOffset < 0) return initialOffset(replica, settings)
  // After an unclean election, other records can have the offsets of finished ones.
  const endOffset = stored.leaderEpoch < 0 ? -1 : epochEnd(replica, stored.leaderEpoch).endOffset
  return Math.min(stored.nextOffset, endOffset < 0 ? replica.log.logEndOffset : endOffset)
}

function initialOffset(replica: Replica, { offsetReset, isReadCommitted }: ShareGroupSettings): number {
  if (offsetReset === 'earliest') return replica.clientLogStart
  const endOffset = replica.endFor(isReadCommitted ? 'committed' : 'uncommitted')
  if (offsetReset === 'latest') return endOffset
  const found = offsetForTimestamp(replica, Math.max(0, replica.clock.wallMs() - offsetReset.durationMs))
  return Math.min(found?.offset ?? endOffset, endOffset)
}
