// Checks the ACLs that the mirror needs at the source to copy groups and to take cuts.
import { readConfigs, viaAnyBroker } from '@streambus/admin'
import { check, listGroups } from '@streambus/client'
import { Errors, exportMetadataApi } from '@streambus/protocol'
import { patternOfSetting } from '../../config/name-pattern.ts'
import { deniedGroups } from '../groups/source-groups.ts'
import { type Finding, finding, isDenied, missingAcl, type Pass } from './finding.ts'
import { topicSelector } from './topics.ts'

export async function checkGroups({ source, link }: Pass): Promise<Finding[]> {
  const pattern = patternOfSetting(link.groups)
  const sender = viaAnyBroker(source(link))
  const groupIds = (await listGroups(source(link))).map(({ groupId }) => groupId).filter(id => pattern.matches(id))
  if (groupIds.length === 0)
    return [
      finding('group', '', 'skipped', "no group matches yet, or the mirror's user lacks Describe on those that do")
    ]
  const denied = await deniedGroups(source(link), groupIds)
  const missing = new Map(groupIds.map(id => [id, denied.has(id) ? ['Describe'] : []]))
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

/** A standby reads the source's whole metadata, so it also finds the selected topics that its user may not describe. */
export async function checkCuts({ source, link, image }: Pass): Promise<Finding[]> {
  if (!link.isStandby) return []
  const response = await source(link).sendToAny(exportMetadataApi, { includeRecords: false })
  if (response.errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code)
    return [
      finding('cut', '', 'denied', `${missingAcl('ClusterAction', 'the cluster')}, or must be in its super.users`)
    ]
  check("the source's metadata", response)
  const isSelected = topicSelector(link)
  const missing = response.topics
    .map(({ name }) => name)
    .filter(name => isSelected(name) && image.topicByName(name) === undefined)
  const { topics } = await source(link).retry(() => source(link).metadata(missing))
  return topics
    .filter(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code)
    .map(({ name }) => finding('topic', name ?? '', 'denied', missingAcl('Read and DescribeConfigs', `topic ${name}`)))
}
