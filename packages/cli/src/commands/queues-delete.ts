// `streambus queues delete`: deletes share groups after confirmation.
import { describeShareGroups } from '@streambus/client'
import type { Call } from '../io.ts'
import { unknownQueue } from '../queue/share-groups.ts'
import { deleteConfirmed, deleteGroups, type GroupDeleteOptions } from './group-delete.ts'

export function queuesDelete(call: Call<GroupDeleteOptions>): Promise<number> {
  return deleteConfirmed(call, 'the state of all unfinished jobs', async (cluster, groupIds) => {
    // DeleteGroups would delete a consumer group of that id just as well.
    const existing = (await describeShareGroups(cluster, groupIds)).map(({ groupId }) => groupId)
    const absent = groupIds.filter(id => !existing.includes(id))
    const rejected = await deleteGroups(cluster, existing, 'streambus queues describe')
    return [...rejected, ...absent.map(groupId => ({ groupId, error: unknownQueue(groupId) }))]
  })
}
