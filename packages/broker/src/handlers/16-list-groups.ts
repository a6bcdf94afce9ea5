// Handles ListGroups v0–5: lists the groups that this broker coordinates. v4: filter by state. v5: filter by type.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, listGroupsApi } from '@streambus/protocol'
import { errorNameOf } from '../coordinator/group/group-coordinator.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced } from './time-slicing.ts'

export function listGroupsHandler({ groups, clock }: Services<'groups' | 'clock'>): HandlerOf<typeof listGroupsApi> {
  return handler(listGroupsApi, async ({ statesFilter, typesFilter }, { apiVersion, access }) => {
    const matchesState = filterOf(statesFilter)
    const matchesType = filterOf(typesFilter)
    try {
      const allGroups = await groups.list()
      const mayDescribeAll = access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME)
      const isVisible = (groupId: string): boolean => mayDescribeAll || access.wouldAllow('DESCRIBE', 'GROUP', groupId)
      const matchingGroups = allGroups.filter(
        ({ groupId, state, type }) => matchesState(state) && matchesType(type) && isVisible(groupId)
      )
      const listings = matchingGroups.map(({ groupId, protocolType, state, type }) => {
        return { groupId, protocolType, groupState: state, groupType: type }
      })
      const response = { errorCode: Errors.NONE.code, groups: listings }
      return await encodeSliced(clock, listGroupsApi, apiVersion, response)
    } catch (error) {
      return { errorCode: Errors[errorNameOf(error)].code, groups: [] }
    }
  })
}

/** A case-insensitive filter. An empty list matches every value. */
function filterOf(allowedValues: readonly string[]): (value: string) => boolean {
  const lowercaseValues = new Set(allowedValues.map(each => each.toLowerCase()))
  return value => lowercaseValues.size === 0 || lowercaseValues.has(value.toLowerCase())
}
