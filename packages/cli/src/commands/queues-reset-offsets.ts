// `streambus queues reset-offsets`: shows new start offsets for a share group, and sets them with --execute.
import { SHARE_OFFSETS } from '@streambus/admin'
import type { Call } from '../io.ts'
import { type GroupResetOptions, resetOffsets } from './group-reset-offsets.ts'

export function queuesResetOffsets(call: Call<GroupResetOptions>): Promise<number> {
  return resetOffsets(call, SHARE_OFFSETS)
}
