// Checks the source's APIs, the mirror's patterns, and the ACLs that it needs to see topics, copy groups and take cuts.
import { isBrokerManagedTopic, readConfigs, type Sender, viaAnyBroker } from '@streambus/admin'
import { patternAlternatives } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import { check, listGroups } from '@streambus/client'
import {
  type AnyApi,
  type ApiSchema,
  describeConfigsApi,
  describeGroupsApi,
  Errors,
  exportMetadataApi,
  fetchApi,
  findCoordinatorApi,
  listGroupsApi,
  listOffsetsApi,
  metadataApi,
  offsetFetchApi,
  ZERO_UUID
} from '@streambus/protocol'
import { patternOfSetting } from '../../config/name-pattern.ts'
import { copyMatcher } from '../../metadata/mirrored-names.ts'
import { hasGroupSettings } from '../groups/group-settings.ts'
import { deniedGroups } from '../groups/source-groups.ts'
import { type CopyResult, copyResult, isDenied, missingAcl, type Pass } from './copy-result.ts'
import { copyTopics, hiddenTopic, readSourceTopics, topicSelector } from './topics.ts'

const SLICE_MS = 5
/** The APIs that a mirror needs, each with the lowest version that has the fields it uses. Kafka 1.0 has them all. */
const REQUIRED_APIS: readonly (readonly [AnyApi, number])[] = [
  [metadataApi, 4],
  [fetchApi, 5],
  [listOffsetsApi, 2],
  [describeConfigsApi, 1],
  [listGroupsApi, 0],
  [findCoordinatorApi, 0],
  [describeGroupsApi, 0],
  [offsetFetchApi, 2]
]

/** Why the source cannot be mirrored at all, or null. */
export async function missingApis(source: Sender): Promise<string | null> {
  const missing: string[] = []
  for (const [api, version] of REQUIRED_APIS)
    if (((await source.versionOf(api as ApiSchema<never, unknown>)) ?? -1) < version)
      missing.push(`${api.name} v${version}`)
  if (missing.length === 0) return null
  return `a mirror needs ${missing.join(', ')} or newer, which the source lacks: upgrade it, or use MirrorMaker 2`
}

/** Reports the vendor's topics that the patterns match, and topics without ids. */
export async function checkTopics(pass: Pass): Promise<CopyResult[]> {
  const matches = copyMatcher(pass.link)
  const isSelected = topicSelector(pass.link)
  // The step that copies topics reports a failed request.
  const topics = (await readSourceTopics(pass).catch(() => [])).filter(
    ({ name }) => matches(name) && !isBrokerManagedTopic(name)
  )
  const findings = topics
    .filter(({ name }) => !isSelected(name))
    .map(({ name }) => copyResult('topic', name, 'skipped', 'it is internal; to copy it, add its name to --topics'))
  if (!topics.some(({ name, topicId }) => isSelected(name) && topicId === ZERO_UUID)) return findings
  const risk = 'the source has no topic ids, so the mirror can miss that a topic is deleted and created again'
  return [...findings, copyResult('topic', '', 'skipped', `${risk}; after that, run \`streambus mirror recopy\``)]
}

/** Reports each alternative of the patterns that matches no name at the source, such as a misspelled exclusion. */
export async function checkPatterns(pass: Pass): Promise<CopyResult[]> {
  const { context, link } = pass
  // The steps that copy topics and groups report a failed request.
  const listed = await Promise.all([readSourceTopics(pass), listGroups(context.source(link))]).catch(() => null)
  if (listed === null) return []
  const topics = listed[0].map(({ name }) => name)
  const groups = listed[1].map(({ groupId }) => groupId)
  const fields = [
    ['topics to copy', link.topics, topics],
    ['excluded topics', link.excludedTopics ?? '', topics],
    ['groups', link.groups, groups]
  ] as const
  const pause = timeSlicer(context.clock, SLICE_MS)
  const findings: CopyResult[] = []
  for (const [field, text, names] of fields) {
    // A flag such as (?i) also applies to the later alternatives, so a pattern with a flag is checked as a whole.
    for (const item of /\(\?[\w-]+\)/.test(text) ? [text] : patternAlternatives(text)) {
      await pause()
      const pattern = patternOfSetting(item)
      if (item === '' || item === '.*' || names.includes(item) || names.some(name => pattern.matches(name))) continue
      const problem = "matches nothing at the source that the mirror's user may describe"
      findings.push(copyResult('pattern', item, 'skipped', `'${item}' in the pattern of the ${field} ${problem}`))
    }
  }
  return findings
}

export async function checkGroups({ context, link }: Pass): Promise<CopyResult[]> {
  const { source } = context
  const pattern = patternOfSetting(link.groups)
  const sender = viaAnyBroker(source(link))
  const groupIds = (await listGroups(source(link))).map(({ groupId }) => groupId).filter(id => pattern.matches(id))
  if (groupIds.length === 0)
    return [
      copyResult('group', '', 'skipped', "no group matches yet, or the mirror's user lacks Describe on those that do")
    ]
  const denied = await deniedGroups(source(link), groupIds)
  const missing = new Map(groupIds.map(id => [id, denied.has(id) ? ['Describe'] : []]))
  if (await hasGroupSettings(sender))
    await readConfigs(
      sender,
      'group',
      groupIds,
      (id, error) => isDenied(error) && missing.get(id)?.push('DescribeConfigs')
    )
  return Array.from(missing, ([id, operations]) =>
    operations.length === 0
      ? copyResult('group', id, 'copied', 'its offsets in the mirrored topics')
      : copyResult('group', id, 'denied', missingAcl(operations.join(' and '), `group ${id}`))
  )
}

/** Also reports the selected topics that a standby's user may not describe. */
export async function checkCuts(pass: Pass): Promise<CopyResult[]> {
  const missing = await missingTopics(pass)
  if (missing === null)
    return [
      copyResult('cut', '', 'denied', `${missingAcl('ClusterAction', 'the cluster')}, or must be in its super.users`)
    ]
  if (missing.length === 0) return []
  const source = pass.context.source(pass.link)
  const { topics } = await source.retry(() => source.metadata(missing))
  return topics
    .filter(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code)
    .map(({ name }) => hiddenTopic(name ?? ''))
}

/**
 * Like `copyTopics`, but a standby also reports each selected topic that `copyTopics` could not see for lack of an ACL.
 * Checking the ACLs afterwards would miss a topic whose ACL is granted in between. Without ClusterAction, such topics
 * are unknown. That is no error here, because only cuts require it.
 */
export async function copyAllTopics(pass: Pass): Promise<CopyResult[]> {
  const missing = (await missingTopics(pass)) ?? []
  const findings = await copyTopics(pass)
  const seen = new Set(findings.map(({ name }) => name))
  return [...findings, ...missing.filter(name => !seen.has(name)).map(hiddenTopic)]
}

/** The selected topics that a standby lacks, whatever their ACLs. Null if its user lacks ClusterAction. */
async function missingTopics({ context, link }: Pass): Promise<string[] | null> {
  const { source, image } = context
  if (!link.isStandby) return []
  const response = await source(link).sendToAny(exportMetadataApi, { includeRecords: false })
  if (response.errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED.code) return null
  check("the source's metadata", response)
  const isSelected = topicSelector(link)
  return response.topics
    .map(({ name }) => name)
    .filter(name => isSelected(name) && image.topicByName(name) === undefined)
}
