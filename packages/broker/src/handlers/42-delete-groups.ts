// Handles DeleteGroups v0–3: deletes groups that have no members, together with their offsets. v3: error messages.
import { deleteGroupsApi } from '@streambus/protocol'
import { coordinatorErrorFields, type ErrorFields, GROUP_DENIED, NO_ERROR } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'
import { mapConcurrently } from './time-slicing.ts'

export function deleteGroupsHandler(services: Services<'groups' | 'clock'>): HandlerOf<typeof deleteGroupsApi> {
  const { groups, clock } = services
  const remove = async (groupId: string): Promise<{ groupId: string } & ErrorFields> => {
    try {
      await groups.deleteGroup(groupId)
      return { groupId, ...NO_ERROR }
    } catch (error) {
      return { groupId, ...coordinatorErrorFields(error) }
    }
  }
  return handler(deleteGroupsApi, async ({ groupsNames }, { access }) => {
    const deleteIfAllowed = (groupId: string) =>
      access.isAllowed('DELETE', 'GROUP', groupId) ? remove(groupId) : { groupId, ...GROUP_DENIED }
    return { results: await mapConcurrently(clock, [...new Set(groupsNames)], deleteIfAllowed) }
  })
}
