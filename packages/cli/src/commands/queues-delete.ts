// `streambus queues delete`: deletes share groups after confirmation.
import { deleteShareGroups } from '@streambus/admin'
import type { Call } from '../io.ts'
import { deleteConfirmed, type GroupDeleteOptions } from './group-delete.ts'

export function queuesDelete(call: Call<GroupDeleteOptions>): Promise<number> {
  return deleteConfirmed(call, 'the state of all unfinished jobs', deleteShareGroups)
}
