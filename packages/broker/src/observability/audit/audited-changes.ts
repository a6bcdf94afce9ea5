// Describes the changes in a request, and which were rejected, for the audit log. Never includes secrets.

import {
  type AclRule,
  OPERATION_CODES,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  ruleText,
  WILDCARD,
  wordOf
} from '@streambus/admin/acl'
import {
  type AlterClientQuotasRequest,
  type AlterConfigsResponse,
  type ApiSchema,
  addRaftVoterApi,
  alterBalanceApi,
  alterClientQuotasApi,
  alterConfigsApi,
  alterMirrorApi,
  alterPartitionReassignmentsApi,
  alterReplicaLogDirsApi,
  alterScheduleApi,
  alterShareGroupOffsetsApi,
  alterUserScramCredentialsApi,
  applyReplicaPlanApi,
  beginTopicRestoreApi,
  type CreateAclsRequest,
  controlMirrorApi,
  createAclsApi,
  createPartitionsApi,
  createTopicsApi,
  type DeleteAclsRequest,
  deleteAclsApi,
  deleteGroupsApi,
  deleteRecordsApi,
  deleteShareGroupOffsetsApi,
  deleteTopicsApi,
  electLeadersApi,
  endTopicRestoreApi,
  errorByCode,
  exportMetadataApi,
  holdCommitsApi,
  incrementalAlterConfigsApi,
  moveMirrorGroupApi,
  offsetDeleteApi,
  promoteMirrorApi,
  purgeTopicApi,
  removeRaftVoterApi,
  restoreGroupOffsetsApi,
  reverseMirrorApi,
  SET_IF_UNSET_OPERATION,
  undeleteTopicApi,
  unregisterBrokerApi,
  updateFeaturesApi,
  writeTxnMarkersApi,
  ZERO_UUID
} from '@streambus/protocol'
import type { MetadataImage } from '../../metadata/image.ts'
import { SCRAM_CODES } from '../../security/sasl/scram-credential.ts'

export interface ChangeContext {
  /** The metadata before the request is applied. */
  readonly image: Pick<MetadataImage, 'scramUsers' | 'topicById'>
  /** Whether the value of a setting may be shown. */
  readonly isShown: (setting: string) => boolean
}

/** One change in a request. The key, a name or an index, identifies its result in the response. */
export type RequestedChange = readonly [key: string | number, text: string]

/** The response's error code for one requested change. */
export type ChangeResult = readonly [key: string | number, errorCode: number]

export interface ChangeDescriber {
  requested(request: object, context: ChangeContext): Iterable<RequestedChange>
  /** Empty for APIs whose response has only a top-level error code. */
  errorCodes(response: object): Iterable<ChangeResult>
  /** Effects that only the response shows, such as the ACLs that a filter has deleted. */
  results(response: object): Iterable<string>
}

/** Creates an entry of `AUDITED_APIS`. */
function auditedApi<Request extends object, Response extends object>(
  api: ApiSchema<Request, Response>,
  requested: (request: Request, context: ChangeContext) => Iterable<RequestedChange>,
  errorCodes: (response: NoInfer<Response>) => Iterable<ChangeResult> = () => [],
  results: (response: Response) => Iterable<string> = () => []
): [string, ChangeDescriber] {
  return [api.name, { requested, errorCodes, results }]
}

interface PartitionError {
  readonly partitionIndex: number
  readonly errorCode: number
}

function* partitionResults(
  topics: readonly { readonly name: string; readonly partitions: readonly PartitionError[] }[]
): Iterable<ChangeResult> {
  for (const { name, partitions } of topics) {
    for (const { partitionIndex, errorCode } of partitions) yield [`${name}-${partitionIndex}`, errorCode]
  }
}

/** Kafka's config resource types. */
const CONFIG_RESOURCE_TYPES: ReadonlyMap<number, string> = new Map([
  [2, 'topic'],
  [4, 'broker'],
  [32, 'group']
])
const CONFIG_CHANGES = ['=', ' deleted', ' with ', ' without ']

interface ConfigChange {
  readonly name: string
  readonly value: string | null
  readonly configOperation?: number
}

function configResourceText({ resourceType, resourceName }: { resourceType: number; resourceName: string }): string {
  const type = CONFIG_RESOURCE_TYPES.get(resourceType) ?? `resource of type ${resourceType}`
  return resourceName === '' ? `every ${type}` : `${type} ${resourceName}`
}

function configText({ name, value, configOperation = 0 }: ConfigChange, { isShown }: ChangeContext): string {
  const change =
    configOperation === SET_IF_UNSET_OPERATION ? ', if unset, set to ' : (CONFIG_CHANGES[configOperation] ?? ' ? ')
  if (configOperation === 1) return `${name}${change}`
  return `${name}${change}${isShown(name) ? (value ?? 'nothing') : '(hidden)'}`
}

const configResults = ({ responses }: AlterConfigsResponse): Iterable<ChangeResult> =>
  responses.map(response => [configResourceText(response), response.errorCode])

function entityText(entity: AlterClientQuotasRequest['entries'][number]['entity']): string {
  const parts = entity.map(({ entityType, entityName }) => {
    const type = entityType.replace('-', ' ')
    return entityName === null ? `each ${type}` : `${type} ${entityName}`
  })
  return parts.join(', ')
}

type AclCodes = Omit<CreateAclsRequest['creations'][number], 'resourcePatternType'> & { readonly patternType: number }

function describeAcl(codes: AclCodes): string {
  const { resourceName, principal, host } = codes
  const rule = {
    resourceType: wordOf(RESOURCE_CODES, codes.resourceType),
    patternType: wordOf(PATTERN_CODES, codes.patternType),
    operation: wordOf(OPERATION_CODES, codes.operation),
    permission: wordOf(PERMISSION_CODES, codes.permissionType)
  }
  if (Object.values(rule).includes(undefined)) return `an invalid ACL of ${principal} for ${resourceName}`
  return ruleText({ ...rule, resourceName, principal, host } as AclRule)
}

function filterText({ principalFilter, resourceNameFilter }: DeleteAclsRequest['filters'][number]): string {
  const resource = resourceNameFilter === null || resourceNameFilter === WILDCARD ? 'everything' : resourceNameFilter
  return `ACLs of ${principalFilter ?? 'all principals'} for ${resource}`
}

/** The audited APIs, by name. Rejected requests are audited too. */
export const AUDITED_APIS: ReadonlyMap<string, ChangeDescriber> = new Map([
  auditedApi(
    createAclsApi,
    function* ({ creations }) {
      for (const [i, { resourcePatternType: patternType, ...codes }] of creations.entries()) {
        yield [i, `added: ${describeAcl({ ...codes, patternType })}`]
      }
    },
    ({ results }) => results.map(({ errorCode }, i) => [i, errorCode])
  ),
  auditedApi(
    deleteAclsApi,
    function* ({ filters }) {
      for (const [i, filter] of filters.entries()) yield [i, `deleted: ${filterText(filter)}`]
    },
    ({ filterResults }) => filterResults.map(({ errorCode }, i) => [i, errorCode]),
    function* ({ filterResults }) {
      for (const { matchingAcls } of filterResults)
        for (const rule of matchingAcls) yield `deleted: ${describeAcl(rule)}`
    }
  ),
  auditedApi(
    alterUserScramCredentialsApi,
    function* ({ deletions, upsertions }, { image }) {
      const nameOf = (code: number): string => SCRAM_CODES.get(code) ?? `mechanism ${code}`
      const deletionCounts = new Map<string, number>()
      for (const { name, mechanism } of deletions) {
        const count = (deletionCounts.get(name) ?? 0) + 1
        deletionCounts.set(name, count)
        const isLast = count >= image.scramUsers.mechanismsOf(name).length
        yield [name, `user ${name}: ${isLast ? '' : `password for ${nameOf(mechanism)} `}deleted`]
      }
      for (const { name, mechanism } of upsertions) {
        const mechanisms: readonly string[] = image.scramUsers.mechanismsOf(name)
        const password = `password for ${nameOf(mechanism)}`
        const change = mechanisms.includes(nameOf(mechanism)) ? `${password} changed` : `${password} added`
        yield [name, `user ${name}: ${mechanisms.length === 0 ? `added, with a ${password}` : change}`]
      }
    },
    ({ results }) => results.map(({ user, errorCode }) => [user, errorCode])
  ),
  auditedApi(
    alterClientQuotasApi,
    function* ({ entries }) {
      for (const [i, { entity, ops }] of entries.entries()) {
        const quotas = ops.map(({ key, value, remove }) => (remove ? `${key} deleted` : `${key}=${value}`))
        yield [i, `${entityText(entity)}: ${quotas.join(', ')}`]
      }
    },
    ({ entries }) => entries.map(({ errorCode }, i) => [i, errorCode])
  ),
  auditedApi(
    incrementalAlterConfigsApi,
    function* ({ resources }, context) {
      for (const { configs, ...resource } of resources) {
        const name = configResourceText(resource)
        for (const config of configs) yield [name, `${name}: ${configText(config, context)}`]
      }
    },
    configResults
  ),
  auditedApi(
    alterConfigsApi,
    function* ({ resources }, context) {
      for (const { configs, ...resource } of resources) {
        const name = configResourceText(resource)
        yield [name, `${name}: all configuration overrides replaced`]
        for (const config of configs) yield [name, `${name}: ${configText(config, context)}`]
      }
    },
    configResults
  ),
  auditedApi(
    createTopicsApi,
    function* ({ topics }, context) {
      for (const { name, numPartitions, assignments, configs } of topics) {
        const count = assignments.length > 0 ? assignments.length : numPartitions
        const size = count > 0 ? ` with ${count} ${count === 1 ? 'partition' : 'partitions'}` : ''
        yield [name, `topic ${name}: created${size}`]
        for (const config of configs) yield [name, `topic ${name}: ${configText(config, context)}`]
      }
    },
    ({ topics }) => topics.map(({ name, errorCode }) => [name, errorCode])
  ),
  auditedApi(
    deleteTopicsApi,
    function* ({ topics, topicNames }, { image }) {
      for (const name of topicNames) yield [name, `topic ${name}: deleted`]
      for (const { name, topicId } of topics) {
        const topicName = name ?? image.topicById(topicId)?.name ?? `with the id ${topicId}`
        yield [name ?? topicId, `topic ${topicName}: deleted`]
      }
    },
    ({ responses }) =>
      responses.flatMap(({ name, topicId, errorCode }): ChangeResult[] => [
        [name ?? '', errorCode],
        [topicId === ZERO_UUID ? '' : topicId, errorCode]
      ])
  ),
  auditedApi(
    createPartitionsApi,
    ({ topics }) => topics.map(({ name, count }) => [name, `topic ${name}: ${count} partitions`]),
    ({ results }) => results.map(({ name, errorCode }) => [name, errorCode])
  ),
  auditedApi(
    deleteRecordsApi,
    function* ({ topics }) {
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, offset } of partitions) {
          const partitionName = `${name}-${partitionIndex}`
          const records = offset < 0 ? 'all records' : `records before offset ${offset}`
          yield [partitionName, `${partitionName}: ${records} deleted`]
        }
      }
    },
    ({ topics }) => partitionResults(topics)
  ),
  ...[alterPartitionReassignmentsApi, applyReplicaPlanApi].map(api =>
    auditedApi(
      api,
      function* ({ topics }) {
        for (const { name, partitions } of topics) {
          for (const { partitionIndex, replicas } of partitions) {
            const partitionName = `${name}-${partitionIndex}`
            const change = replicas === null ? 'reassignment cancelled' : `reassigned to brokers ${replicas.join(', ')}`
            yield [partitionName, `${partitionName}: ${change}`]
          }
        }
      },
      ({ responses }) => partitionResults(responses)
    )
  ),
  auditedApi(alterBalanceApi, function* ({ leavingBrokers, stayingBrokers, unpinnedTopics }) {
    for (const id of leavingBrokers) yield [id, `broker ${id}: marked as leaving`]
    for (const id of stayingBrokers) yield [id, `broker ${id}: no longer leaving`]
    for (const name of unpinnedTopics ?? []) yield [name, `topic ${name}: unpinned`]
    if (unpinnedTopics === null) yield ['', 'all topics: unpinned']
  }),
  auditedApi(
    alterReplicaLogDirsApi,
    function* ({ dirs }) {
      for (const { path, topics } of dirs) {
        for (const { name, partitions } of topics) {
          for (const index of partitions) yield [`${name}-${index}`, `${name}-${index}: moved to log directory ${path}`]
        }
      }
    },
    ({ results }) => partitionResults(results.map(({ topicName: name, partitions }) => ({ name, partitions })))
  ),
  auditedApi(
    electLeadersApi,
    function* ({ electionType, topicPartitions }) {
      const election = electionType === 1 ? 'unclean leader election' : 'preferred leader election'
      if (topicPartitions === null) yield [-1, `every partition: ${election}`]
      for (const { topic, partitions } of topicPartitions ?? []) {
        for (const index of partitions) yield [`${topic}-${index}`, `${topic}-${index}: ${election}`]
      }
    },
    function* ({ replicaElectionResults }) {
      for (const { topic, partitionResult } of replicaElectionResults) {
        for (const { partitionId, errorCode } of partitionResult) yield [`${topic}-${partitionId}`, errorCode]
      }
    }
  ),
  auditedApi(
    writeTxnMarkersApi,
    function* ({ markers }) {
      for (const { producerId, transactionResult, topics } of markers) {
        const outcome = transactionResult ? 'committed' : 'aborted'
        for (const { name, partitionIndexes } of topics) {
          for (const index of partitionIndexes) {
            const partitionName = `${name}-${index}`
            yield [
              `${producerId} ${partitionName}`,
              `${partitionName}: transaction of producer ${producerId} ${outcome}`
            ]
          }
        }
      }
    },
    function* ({ markers }) {
      for (const { producerId, topics } of markers) {
        for (const [partitionName, errorCode] of partitionResults(topics))
          yield [`${producerId} ${partitionName}`, errorCode]
      }
    }
  ),
  auditedApi(
    offsetDeleteApi,
    function* ({ groupId, topics }) {
      for (const { name, partitions } of topics) {
        for (const { partitionIndex: index } of partitions) {
          yield [`${name}-${index}`, `group ${groupId}: offset of ${name}-${index} deleted`]
        }
      }
    },
    ({ topics }) => partitionResults(topics)
  ),
  auditedApi(
    alterShareGroupOffsetsApi,
    function* ({ groupId, topics }) {
      for (const { topicName, partitions } of topics) {
        for (const { partitionIndex, startOffset } of partitions) {
          const partitionName = `${topicName}-${partitionIndex}`
          yield [partitionName, `share group ${groupId}: start offset of ${partitionName} set to ${startOffset}`]
        }
      }
    },
    ({ responses }) => partitionResults(responses.map(({ topicName, partitions }) => ({ name: topicName, partitions })))
  ),
  auditedApi(
    deleteShareGroupOffsetsApi,
    ({ groupId, topics }) =>
      topics.map(({ topicName }) => [topicName, `share group ${groupId}: offsets of ${topicName} deleted`]),
    ({ responses }) => responses.map(({ topicName, errorCode }) => [topicName, errorCode])
  ),
  auditedApi(
    deleteGroupsApi,
    ({ groupsNames }) => groupsNames.map(name => [name, `group ${name}: deleted`]),
    ({ results }) => results.map(({ groupId, errorCode }) => [groupId, errorCode])
  ),
  auditedApi(updateFeaturesApi, ({ featureUpdates }) =>
    featureUpdates.map(({ feature, maxVersionLevel }) => [feature, `${feature}=${maxVersionLevel}`])
  ),
  auditedApi(beginTopicRestoreApi, ({ name, restoreId }) => [
    [name, `topic ${name}: restore begun, from ${restoreId}`]
  ]),
  auditedApi(endTopicRestoreApi, ({ topics, cancel }, { image }) =>
    topics.map(({ topicId }) => [
      topicId,
      `topic ${image.topicById(topicId)?.name ?? topicId}: restore ${cancel ? 'cancelled' : 'completed'}`
    ])
  ),
  auditedApi(restoreGroupOffsetsApi, ({ groupId, topicId }, { image }) => [
    [groupId, `group ${groupId}: offsets restored in topic ${image.topicById(topicId)?.name ?? topicId}`]
  ]),
  auditedApi(undeleteTopicApi, ({ name, topicId, newName, replacedId }) => [
    [
      0,
      `topic ${name} (${topicId}): undeleted as ${newName}${replacedId === ZERO_UUID ? '' : `, replacing ${replacedId}`}`
    ]
  ]),
  auditedApi(purgeTopicApi, ({ name, topicId }) => [[0, `deleted topic ${name} (${topicId}): purged`]]),
  auditedApi(alterScheduleApi, ({ groupId, topic, name, definition }) => [
    [0, `group ${groupId}: schedule ${name} of topic ${topic} ${definition === null ? 'removed' : 'declared'}`]
  ]),
  // The addresses are omitted, because those of a rejected request may contain a password.
  auditedApi(
    alterMirrorApi,
    ({ name, isNew, topics }) => [[0, `mirror ${name}: ${isNew ? 'created' : 'changed'}, with topics ${topics}`]],
    () => [],
    ({ sourceClusterId }) => (sourceClusterId ? [`source: cluster ${sourceClusterId}`] : [])
  ),
  auditedApi(controlMirrorApi, ({ name, action, topics }) => [
    [0, [`mirror ${name}:`, action, ...(topics ?? [])].join(' ')]
  ]),
  auditedApi(promoteMirrorApi, ({ name, topics, isForced }) =>
    (topics ?? ['all topics']).map(topic => [topic, `mirror ${name}: ${topic} promoted${isForced ? ' by force' : ''}`])
  ),
  auditedApi(moveMirrorGroupApi, ({ name, groupId, isForced }) => [
    [0, `mirror ${name}: group ${groupId} moved${isForced ? ' by force' : ''}`]
  ]),
  auditedApi(reverseMirrorApi, ({ name, action }) => [[0, `mirror ${name}: reversal step ${action}`]]),
  auditedApi(unregisterBrokerApi, ({ brokerId }) => [[brokerId, `broker ${brokerId}: unregistered`]]),
  auditedApi(addRaftVoterApi, ({ voterId }) => [[voterId, `broker ${voterId}: added as a voter`]]),
  auditedApi(removeRaftVoterApi, ({ voterId }) => [[voterId, `broker ${voterId}: removed as a voter`]]),
  // ExportMetadata changes nothing, but discloses credentials.
  auditedApi(exportMetadataApi, ({ includeRecords }) => [
    [0, includeRecords ? 'backup: all metadata, with secrets' : 'backup: topics and leaders']
  ]),
  auditedApi(holdCommitsApi, ({ release }) => [[0, `backup: commits ${release ? 'released' : 'held'}`]])
])

/** Appends the error name to the description of a rejected change. */
export function withErrorName(text: string, errorCode: number): string {
  return errorCode === 0 ? text : `${text}: rejected, ${errorByCode(errorCode).name}`
}
