// Describes the changes in a request, and which were rejected, for the audit log. Never includes secrets.
import {
  type AddRaftVoterRequest,
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
  type AlterConfigsRequest,
  type AlterConfigsResponse,
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
  type AlterReplicaLogDirsRequest,
  type AlterReplicaLogDirsResponse,
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
  type CreateAclsRequest,
  type CreateAclsResponse,
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  type DeleteShareGroupOffsetsRequest,
  type DeleteShareGroupOffsetsResponse,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  type ExportMetadataRequest,
  errorByCode,
  type HoldCommitsRequest,
  type IncrementalAlterConfigsRequest,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  type RemoveRaftVoterRequest,
  type UnregisterBrokerRequest,
  type UpdateFeaturesRequest,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
  ZERO_UUID
} from '@streambus/protocol'
import type { MetadataImage } from '../../metadata/image.ts'
import type { AclRule } from '../../security/acl/rule.ts'
import {
  OPERATION_CODES,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  WILDCARD,
  wordOf
} from '../../security/acl/terms.ts'
import { ruleText } from '../../security/acl/words.ts'
import { SCRAM_CODES } from '../../security/sasl/scram-credential.ts'

export interface ChangeContext {
  /** The metadata before the request is applied. */
  readonly image: Pick<MetadataImage, 'scramUsers' | 'topicById'>
  /** Whether the value of a setting may be shown. */
  readonly isShown: (setting: string) => boolean
}

/** One change in a request. The key, a name or an index, identifies its result in the response. */
export type Wish = readonly [key: string | number, text: string]

/** The response's error code for one requested change. */
export type Verdict = readonly [key: string | number, errorCode: number]

export interface ChangeWords {
  wishes(request: object, context: ChangeContext): Iterable<Wish>
  /** Empty for APIs whose response has only a top-level error code. */
  verdicts(answer: object): Iterable<Verdict>
  /** Effects that only the response shows, such as the ACLs that a filter has deleted. */
  results(answer: object): Iterable<string>
}

function words<Request extends object, Answer extends object = object>(
  wishes: (request: Request, context: ChangeContext) => Iterable<Wish>,
  verdicts: (answer: Answer) => Iterable<Verdict> = () => [],
  results: (answer: Answer) => Iterable<string> = () => []
): ChangeWords {
  return {
    wishes: (request, context) => wishes(request as Request, context),
    verdicts: answer => verdicts(answer as Answer),
    results: answer => results(answer as Answer)
  }
}

interface PartitionError {
  readonly partitionIndex: number
  readonly errorCode: number
}

function* partitionVerdicts(
  topics: readonly { readonly name: string; readonly partitions: readonly PartitionError[] }[]
): Iterable<Verdict> {
  for (const { name, partitions } of topics) {
    for (const { partitionIndex, errorCode } of partitions) yield [`${name}-${partitionIndex}`, errorCode]
  }
}

/** Kafka's config resource types. */
const CONFIG_OWNERS: ReadonlyMap<number, string> = new Map([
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

function ownerText({
  resourceType,
  resourceName
}: {
  readonly resourceType: number
  readonly resourceName: string
}): string {
  const type = CONFIG_OWNERS.get(resourceType) ?? `resource of type ${resourceType}`
  return resourceName === '' ? `every ${type}` : `${type} ${resourceName}`
}

function configText({ name, value, configOperation = 0 }: ConfigChange, { isShown }: ChangeContext): string {
  const change = CONFIG_CHANGES[configOperation] ?? ' ? '
  if (configOperation === 1) return `${name}${change}`
  return `${name}${change}${isShown(name) ? (value ?? 'nothing') : '(hidden)'}`
}

const configVerdicts = ({ responses }: AlterConfigsResponse): Iterable<Verdict> =>
  responses.map(response => [ownerText(response), response.errorCode])

function entityText(entity: AlterClientQuotasRequest['entries'][number]['entity']): string {
  const parts = entity.map(({ entityType, entityName }) => {
    const type = entityType.replace('-', ' ')
    return entityName === null ? `each ${type}` : `${type} ${entityName}`
  })
  return parts.join(', ')
}

type RuleCodes = Omit<CreateAclsRequest['creations'][number], 'resourcePatternType'> & { readonly patternType: number }

function ruleOf(codes: RuleCodes): string {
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

const createAcls = words<CreateAclsRequest, CreateAclsResponse>(
  function* ({ creations }) {
    for (const [i, { resourcePatternType: patternType, ...codes }] of creations.entries()) {
      yield [i, `added: ${ruleOf({ ...codes, patternType })}`]
    }
  },
  ({ results }) => results.map(({ errorCode }, i) => [i, errorCode])
)

const deleteAcls = words<DeleteAclsRequest, DeleteAclsResponse>(
  function* ({ filters }) {
    for (const [i, filter] of filters.entries()) yield [i, `deleted: ${filterText(filter)}`]
  },
  ({ filterResults }) => filterResults.map(({ errorCode }, i) => [i, errorCode]),
  function* ({ filterResults }) {
    for (const { matchingAcls } of filterResults) for (const rule of matchingAcls) yield `deleted: ${ruleOf(rule)}`
  }
)

const alterUsers = words<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(
  function* ({ deletions, upsertions }, { image }) {
    const nameOf = (code: number): string => SCRAM_CODES.get(code) ?? `mechanism ${code}`
    const deleted = new Map<string, number>()
    for (const { name, mechanism } of deletions) {
      const count = (deleted.get(name) ?? 0) + 1
      deleted.set(name, count)
      const isLast = count >= image.scramUsers.mechanismsOf(name).length
      yield [name, `user ${name}: ${isLast ? '' : `password for ${nameOf(mechanism)} `}deleted`]
    }
    for (const { name, mechanism } of upsertions) {
      const known: readonly string[] = image.scramUsers.mechanismsOf(name)
      const password = `password for ${nameOf(mechanism)}`
      const change = known.includes(nameOf(mechanism)) ? `${password} changed` : `${password} added`
      yield [name, `user ${name}: ${known.length === 0 ? `added, with a ${password}` : change}`]
    }
  },
  ({ results }) => results.map(({ user, errorCode }) => [user, errorCode])
)

const alterQuotas = words<AlterClientQuotasRequest, AlterClientQuotasResponse>(
  function* ({ entries }) {
    for (const [i, { entity, ops }] of entries.entries()) {
      const quotas = ops.map(({ key, value, remove }) => (remove ? `${key} deleted` : `${key}=${value}`))
      yield [i, `${entityText(entity)}: ${quotas.join(', ')}`]
    }
  },
  ({ entries }) => entries.map(({ errorCode }, i) => [i, errorCode])
)

const incrementalAlterConfigs = words<IncrementalAlterConfigsRequest, AlterConfigsResponse>(function* (
  { resources },
  context
) {
  for (const { configs, ...owner } of resources) {
    for (const config of configs) yield [ownerText(owner), `${ownerText(owner)}: ${configText(config, context)}`]
  }
}, configVerdicts)

const alterConfigs = words<AlterConfigsRequest, AlterConfigsResponse>(function* ({ resources }, context) {
  for (const { configs, ...owner } of resources) {
    yield [ownerText(owner), `${ownerText(owner)}: all configuration overrides replaced`]
    for (const config of configs) yield [ownerText(owner), `${ownerText(owner)}: ${configText(config, context)}`]
  }
}, configVerdicts)

const createTopics = words<CreateTopicsRequest, CreateTopicsResponse>(
  function* ({ topics }, context) {
    for (const { name, numPartitions, assignments, configs } of topics) {
      const count = assignments.length > 0 ? assignments.length : numPartitions
      const size = count > 0 ? ` with ${count} ${count === 1 ? 'partition' : 'partitions'}` : ''
      yield [name, `topic ${name}: created${size}`]
      for (const config of configs) yield [name, `topic ${name}: ${configText(config, context)}`]
    }
  },
  ({ topics }) => topics.map(({ name, errorCode }) => [name, errorCode])
)

const deleteTopics = words<DeleteTopicsRequest, DeleteTopicsResponse>(
  function* ({ topics, topicNames }, { image }) {
    for (const name of topicNames) yield [name, `topic ${name}: deleted`]
    for (const { name, topicId } of topics) {
      const known = name ?? image.topicById(topicId)?.name ?? `with the id ${topicId}`
      yield [name ?? topicId, `topic ${known}: deleted`]
    }
  },
  ({ responses }) =>
    responses.flatMap(({ name, topicId, errorCode }): Verdict[] => [
      [name ?? '', errorCode],
      [topicId === ZERO_UUID ? '' : topicId, errorCode]
    ])
)

const createPartitions = words<CreatePartitionsRequest, CreatePartitionsResponse>(
  ({ topics }) => topics.map(({ name, count }) => [name, `topic ${name}: ${count} partitions`]),
  ({ results }) => results.map(({ name, errorCode }) => [name, errorCode])
)

const deleteRecords = words<DeleteRecordsRequest, DeleteRecordsResponse>(
  function* ({ topics }) {
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, offset } of partitions) {
        const place = `${name}-${partitionIndex}`
        yield [place, `${place}: ${offset < 0 ? 'all records' : `records before offset ${offset}`} deleted`]
      }
    }
  },
  ({ topics }) => partitionVerdicts(topics)
)

const reassign = words<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(
  function* ({ topics }) {
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, replicas } of partitions) {
        const place = `${name}-${partitionIndex}`
        yield [
          place,
          `${place}: ${replicas === null ? 'reassignment cancelled' : `reassigned to brokers ${replicas.join(', ')}`}`
        ]
      }
    }
  },
  ({ responses }) => partitionVerdicts(responses)
)

const moveReplicas = words<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse>(
  function* ({ dirs }) {
    for (const { path, topics } of dirs) {
      for (const { name, partitions } of topics) {
        for (const index of partitions) yield [`${name}-${index}`, `${name}-${index}: moved to log directory ${path}`]
      }
    }
  },
  ({ results }) => partitionVerdicts(results.map(({ topicName: name, partitions }) => ({ name, partitions })))
)

const electLeaders = words<ElectLeadersRequest, ElectLeadersResponse>(
  function* ({ electionType, topicPartitions }) {
    const whom = electionType === 1 ? 'unclean leader election' : 'preferred leader election'
    if (topicPartitions === null) yield [-1, `every partition: ${whom}`]
    for (const { topic, partitions } of topicPartitions ?? []) {
      for (const index of partitions) yield [`${topic}-${index}`, `${topic}-${index}: ${whom}`]
    }
  },
  function* ({ replicaElectionResults }) {
    for (const { topic, partitionResult } of replicaElectionResults) {
      for (const { partitionId, errorCode } of partitionResult) yield [`${topic}-${partitionId}`, errorCode]
    }
  }
)

const writeMarkers = words<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(
  function* ({ markers }) {
    for (const { producerId, transactionResult, topics } of markers) {
      const end = transactionResult ? 'committed' : 'aborted'
      for (const { name, partitionIndexes } of topics) {
        for (const index of partitionIndexes) {
          const place = `${name}-${index}`
          yield [`${producerId} ${place}`, `${place}: transaction of producer ${producerId} ${end}`]
        }
      }
    }
  },
  function* ({ markers }) {
    for (const { producerId, topics } of markers) {
      for (const [place, errorCode] of partitionVerdicts(topics)) yield [`${producerId} ${place}`, errorCode]
    }
  }
)

const deleteOffsets = words<OffsetDeleteRequest, OffsetDeleteResponse>(
  function* ({ groupId, topics }) {
    for (const { name, partitions } of topics) {
      for (const { partitionIndex: index } of partitions) {
        yield [`${name}-${index}`, `group ${groupId}: offset of ${name}-${index} deleted`]
      }
    }
  },
  ({ topics }) => partitionVerdicts(topics)
)

const alterShareOffsets = words<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(
  function* ({ groupId, topics }) {
    for (const { topicName, partitions } of topics) {
      for (const { partitionIndex, startOffset } of partitions) {
        const place = `${topicName}-${partitionIndex}`
        yield [place, `share group ${groupId}: start offset of ${place} set to ${startOffset}`]
      }
    }
  },
  ({ responses }) => partitionVerdicts(responses.map(({ topicName, partitions }) => ({ name: topicName, partitions })))
)

const deleteShareOffsets = words<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>(
  ({ groupId, topics }) =>
    topics.map(({ topicName }) => [topicName, `share group ${groupId}: offsets of ${topicName} deleted`]),
  ({ responses }) => responses.map(({ topicName, errorCode }) => [topicName, errorCode])
)

const deleteGroups = words<DeleteGroupsRequest, DeleteGroupsResponse>(
  ({ groupsNames }) => groupsNames.map(name => [name, `group ${name}: deleted`]),
  ({ results }) => results.map(({ groupId, errorCode }) => [groupId, errorCode])
)

const updateFeatures = words<UpdateFeaturesRequest>(({ featureUpdates }) =>
  featureUpdates.map(({ feature, maxVersionLevel }) => [feature, `${feature}=${maxVersionLevel}`])
)

const voter = (what: string): ChangeWords =>
  words<AddRaftVoterRequest | RemoveRaftVoterRequest>(({ voterId }) => [[voterId, `broker ${voterId}: ${what}`]])

/** The audited APIs, by name. Rejected requests are audited too. */
export const CHANGES: ReadonlyMap<string, ChangeWords> = new Map([
  ['CreateTopics', createTopics],
  ['DeleteTopics', deleteTopics],
  ['DeleteRecords', deleteRecords],
  ['CreatePartitions', createPartitions],
  ['AlterConfigs', alterConfigs],
  ['IncrementalAlterConfigs', incrementalAlterConfigs],
  ['CreateAcls', createAcls],
  ['DeleteAcls', deleteAcls],
  ['AlterClientQuotas', alterQuotas],
  ['AlterUserScramCredentials', alterUsers],
  ['DeleteGroups', deleteGroups],
  ['OffsetDelete', deleteOffsets],
  ['AlterShareGroupOffsets', alterShareOffsets],
  ['DeleteShareGroupOffsets', deleteShareOffsets],
  ['UpdateFeatures', updateFeatures],
  ['WriteTxnMarkers', writeMarkers],
  ['ElectLeaders', electLeaders],
  ['AlterPartitionReassignments', reassign],
  ['AlterReplicaLogDirs', moveReplicas],
  [
    'UnregisterBroker',
    words<UnregisterBrokerRequest>(({ brokerId }) => [[brokerId, `broker ${brokerId}: unregistered`]])
  ],
  ['AddRaftVoter', voter('added as a voter')],
  ['RemoveRaftVoter', voter('removed as a voter')],
  // ExportMetadata changes nothing, but discloses credentials.
  [
    'ExportMetadata',
    words<ExportMetadataRequest>(({ includeRecords }) => [
      [0, includeRecords ? 'backup: all metadata, with secrets' : 'backup: topics and leaders']
    ])
  ],
  ['HoldCommits', words<HoldCommitsRequest>(({ release }) => [[0, `backup: commits ${release ? 'released' : 'held'}`]])]
])

/** Appends the error name to the description of a rejected change. */
export function refusedText(text: string, errorCode: number): string {
  return errorCode === 0 ? text : `${text}: rejected, ${errorByCode(errorCode).name}`
}
