// Deletes consumer groups and share groups.
import { describeShareGroups, fromCoordinators, unknownGroup } from '@streambus/client'
import { deleteGroupsApi, Errors, errorByCode } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'

export interface FailedDeletion {
  readonly groupId: string
  readonly error: BrokerError
}

/** The groups that were not deleted, in the order of `groupIds`. `membersCommand` lists a group's members. */
export async function deleteGroups(
  cluster: ClusterClient,
  groupIds: readonly string[],
  membersCommand: string
): Promise<FailedDeletion[]> {
  // Shared across retries: a group deleted by the first attempt is unknown in the second.
  const deleted = new Set<string>()
  const failed = await fromCoordinators(cluster, groupIds, async (connection, coordinated) => {
    const rest = coordinated.keys.filter(groupId => !deleted.has(groupId))
    const { results } = await connection.send(deleteGroupsApi, { groupsNames: rest })
    for (const { groupId, errorCode } of results) if (errorCode === 0) deleted.add(groupId)
    const errors = results.filter(({ errorCode }) => errorCode !== 0)
    const failures = errors.map(({ groupId, errorCode }) => ({
      groupId,
      error: errorOf(groupId, errorCode, membersCommand)
    }))
    const transient = failures.find(({ error }) => error.retriable)
    if (transient !== undefined) throw transient.error
    return failures
  })
  return failed.sort((a, b) => groupIds.indexOf(a.groupId) - groupIds.indexOf(b.groupId))
}

function errorOf(groupId: string, errorCode: number, membersCommand: string): BrokerError {
  if (errorCode === Errors.GROUP_ID_NOT_FOUND.code) return unknownGroup(groupId)
  const isBusy = errorCode === Errors.NON_EMPTY_GROUP.code
  const detail = isBusy
    ? `still has members (see \`${membersCommand}\`); stop them, wait until they have left, then retry`
    : null
  return new BrokerError(errorByCode(errorCode), `group ${groupId}`, detail)
}

export function unknownQueue(groupId: string): BrokerError {
  const detail = 'does not exist; `streambus queues` lists the share groups'
  return new BrokerError(Errors.GROUP_ID_NOT_FOUND, `share group ${groupId}`, detail)
}

/** Like `deleteGroups`, for share groups only. */
export async function deleteShareGroups(
  cluster: ClusterClient,
  groupIds: readonly string[]
): Promise<FailedDeletion[]> {
  // DeleteGroups would delete a consumer group of that id just as well.
  const existing = (await describeShareGroups(cluster, groupIds)).map(({ groupId }) => groupId)
  const absent = groupIds.filter(id => !existing.includes(id))
  const rejected = await deleteGroups(cluster, existing, 'streambus queues describe')
  return [...rejected, ...absent.map(groupId => ({ groupId, error: unknownQueue(groupId) }))]
}
