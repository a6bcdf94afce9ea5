// Checks, for a dry run, the ACLs that the mirror needs at the source to copy groups and to take cuts.
import { readConfigs, viaAnyBroker } from '@streambus/admin'
import { check, listGroups } from '@streambus/client'
import { Errors, exportMetadataApi, findCoordinatorApi } from '@streambus/protocol'
import { patternOfSetting } from '../../config/name-pattern.ts'
import { type Finding, finding, isDenied, missingAcl, type Pass } from './finding.ts'

/** FindCoordinator takes several groups from this version on. */
const BATCHED_SINCE = 4

export async function checkGroups({ source, link }: Pass): Promise<Finding[]> {
  const pattern = patternOfSetting(link.groups)
  const sender = viaAnyBroker(source(link))
  const groupIds = (await listGroups(source(link))).map(({ groupId }) => groupId).filter(id => pattern.matches(id))
  if (groupIds.length === 0)
    return [
      finding('group', '', 'skipped', "no group matches yet, or the mirror's user lacks Describe on those that do")
    ]
  const missing = new Map<string, string[]>(groupIds.map(id => [id, []]))
  // With Describe on the cluster, ListGroups also returns the groups that the user may not describe.
  const isBatched = ((await sender.versionOf(findCoordinatorApi)) ?? 0) >= BATCHED_SINCE
  const results = isBatched
    ? (await sender.send(findCoordinatorApi, { key: '', keyType: 0, coordinatorKeys: groupIds })).coordinators
    : []
  for (const { key, errorCode } of results)
    if (errorCode === Errors.GROUP_AUTHORIZATION_FAILED.code) missing.get(key)?.push('Describe')
  // A source without group settings, as before Kafka 4.0, returns other errors.
  await readConfigs(
    sender,
    'group',
    groupIds,
    (id, error) => isDenied(error) && missing.get(id)?.push('DescribeConfigs')
  )
  return Array.from(missing, ([id, operations]) =>
    operations.length === 0
      ? finding('group', id, 'copied', 'its offsets in the mirrored topics')
      : finding('group', id, 'denied', missingAcl(operations.join(' and '), `group ${id}`))
  )
}

export async function checkCuts({ source, link }: Pass): Promise<Finding[]> {
  if (!link.isStandby) return []
  const response = await source(link).sendToAny(exportMetadataApi, { includeRecords: false })
  if (response.errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code)
    return [
      finding('cut', '', 'denied', `${missingAcl('ClusterAction', 'the cluster')}, or must be in its super.users`)
    ]
  check("the source's metadata", response)
  return []
}
