// Serves the controller's request to prepare handovers: waits until each successor has all acknowledged records.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import type { HandoverRequest, PlannedHandover } from '../../rpc/handover-shapes.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaManager } from '../replica-manager.ts'

const POLL_MS = 2

export interface HandoverHost {
  readonly clock: Clock
  readonly partitions: Pick<ReplicaManager, 'leaderById'>
  /** Resolves when this broker has applied the metadata log up to `index`. */
  readonly reached: (index: number) => Promise<void>
  readonly onTimeout: (replica: Replica) => void
}

export async function prepareHandover(host: HandoverHost, request: HandoverRequest): Promise<void> {
  const { clock, partitions, reached, onTimeout } = host
  const deadlineMs = clock.monotonicMs() + request.timeoutMs
  const waits: { readonly replica: Replica; readonly isOver: () => boolean; readonly isBehind: () => boolean }[] = []
  const tryBegin = ({ topicId, index, leaderEpoch, successorIds }: PlannedHandover): boolean => {
    const leadership = partitions.leaderById(topicId, index, leaderEpoch)
    if (typeof leadership === 'string') return false
    const { replica } = leadership
    const endOffset = leadership.beginHandover()
    const isCopying = (id: number): boolean => leadership.inSync?.isCopyingUpTo(id, endOffset) === true
    const hasCopied = (id: number): boolean => leadership.inSync?.hasCopied(id, endOffset) === true
    const isSafe = (): boolean => leadership.endedBy !== null || replica.highWatermark >= endOffset
    const isOver = (): boolean => isSafe() || !successorIds.some(isCopying)
    waits.push({ replica, isOver, isBehind: () => !isSafe() && !successorIds.some(hasCopied) })
    return true
  }
  // Wait for the metadata only if necessary, because a leader that resigns with a stalled disk cannot apply it.
  const notLedYet = request.partitions.filter(partition => !tryBegin(partition))
  if (notLedYet.length > 0) await reached(request.metadataIndex)
  for (const partition of notLedYet) tryBegin(partition)
  // All partitions catch up at once. Polling only one at a time keeps the work linear.
  for (const { replica, isOver, isBehind } of waits) {
    while (!isOver() && clock.monotonicMs() < deadlineMs) await sleep(clock, POLL_MS)
    if (!isOver() || isBehind()) onTimeout(replica)
  }
}
