// `streambus queues reset-offsets`: shows new start offsets for a share group, and sets them with --execute.
import { alterShareOffsets, describeShareGroups, fetchShareOffsets } from '@streambus/client'
import type { Call } from '../io.ts'
import { type GroupResetOptions, type OffsetStore, resetOffsets } from './group-reset-offsets.ts'

const SHARE_OFFSETS: OffsetStore = {
  async find(cluster, groupId) {
    const [group] = await describeShareGroups(cluster, [groupId])
    if (group === undefined) return null
    const members = group.members.map(({ clientId, clientHost }) => ({ clientId, host: clientHost }))
    return { state: group.groupState, members }
  },
  async fetch(cluster, groupId) {
    const existing = (await describeShareGroups(cluster, [groupId])).map(group => group.groupId)
    const offsets = await fetchShareOffsets(cluster, existing)
    return offsets.map(({ topic, partition, startOffset }) => ({ topic, partition, offset: startOffset }))
  },
  commit: alterShareOffsets
}

export function queuesResetOffsets(call: Call<GroupResetOptions>): Promise<number> {
  return resetOffsets(call, SHARE_OFFSETS)
}
