// Messages for a group id that is, or is not, a share group.
import { describeShareGroups } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'

export const SHARE_GROUPS_HINT = 'share groups have a backlog instead of lag: see `streambus queues`'

export function unknownQueue(groupId: string): BrokerError {
  const detail = 'does not exist; `streambus queues` lists the share groups'
  return new BrokerError(Errors.GROUP_ID_NOT_FOUND, `share group ${groupId}`, detail)
}

/** For the `group` commands, to which a share group looks absent. Throws BrokerError if `groupId` is one. */
export async function rejectShareGroup(cluster: ClusterClient, groupId: string, command: string): Promise<void> {
  const found = await describeShareGroups(cluster, [groupId]).catch(() => [])
  if (found.length === 0) return
  const detail = `is a share group; use \`streambus queues ${command}\``
  throw new BrokerError(Errors.GROUP_ID_NOT_FOUND, `group ${groupId}`, detail)
}
