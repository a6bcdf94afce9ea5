// Reads ACLs from a cluster and parses them from command lines.
import {
  type AclRule,
  ANY_ACL_FILTER,
  ANY_CODE,
  aclsOf,
  CLUSTER_NAME,
  lower,
  OPERATION_CODES,
  RESOURCE_CODES,
  type ResourceType,
  resourceText,
  ruleText as textOf,
  WILDCARD
} from '@streambus/broker/access-rules'
import { check } from '@streambus/client'
import { describeAclsApi, exportMetadataApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { printable } from '../output/format.ts'
import type { Column } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface ResourceOptions {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly subject?: readonly string[]
  readonly cluster?: boolean
}

export interface Resource {
  readonly type: ResourceType
  readonly name: string
}

export type AnyOperation = AclRule['operation']

/** All ACLs of the cluster, except those with unknown resource types. */
export async function allRules(cluster: ClusterClient): Promise<AclRule[]> {
  const answers = await cluster.retry(async () => {
    const broker = await cluster.any()
    // Apache Kafka closes the connection for an unknown resource type. Brokers with this API know subjects.
    const types = broker.versionOf(exportMetadataApi) === null ? [ANY_CODE] : [ANY_CODE, RESOURCE_CODES.SUBJECT]
    return Promise.all(
      types.map(resourceTypeFilter => broker.send(describeAclsApi, { ...ANY_ACL_FILTER, resourceTypeFilter }))
    )
  })
  for (const answer of answers) check('ACLs', answer)
  return answers.flatMap(aclsOf)
}

/** The resources that the options name, in the order of the help text. */
export function resourcesOf(options: ResourceOptions): Resource[] {
  const { topic = [], group = [], transactionalId = [], subject = [], cluster } = options
  return [
    ...topic.map((name): Resource => ({ type: 'TOPIC', name })),
    ...group.map((name): Resource => ({ type: 'GROUP', name })),
    ...transactionalId.map((name): Resource => ({ type: 'TRANSACTIONAL_ID', name })),
    ...subject.map((name): Resource => ({ type: 'SUBJECT', name })),
    ...(cluster === true ? [{ type: 'CLUSTER', name: CLUSTER_NAME } as const] : [])
  ]
}

/** `describe-configs` is DESCRIBE_CONFIGS. Throws UsageError. */
export function operationOf(text: string): AnyOperation {
  const word = text.toUpperCase().replaceAll('-', '_')
  if (Object.hasOwn(OPERATION_CODES, word)) return word as AnyOperation
  const known = Object.keys(OPERATION_CODES).map(lower).join(', ')
  throw new UsageError(`'${text}' is not an operation; expected one of ${known}`)
}

/** Whether an ACL matches a resource, literally, by prefix or by wildcard. */
export function isAbout({ resourceType, resourceName, patternType }: AclRule, { type, name }: Resource): boolean {
  if (resourceType !== type) return false
  if (patternType === 'PREFIXED') return name.startsWith(resourceName)
  return resourceName === WILDCARD || resourceName === name
}

/** `User:alice may write topic orders`. */
export function ruleText(rule: AclRule): string {
  return printable(textOf(rule))
}

export const COLUMNS: readonly Column<AclRule>[] = [
  { title: 'PRINCIPAL', value: rule => printable(rule.principal) },
  { title: '', value: rule => (rule.permission === 'ALLOW' ? 'may' : 'must not') },
  { title: 'OPERATION', value: rule => lower(rule.operation) },
  { title: 'RESOURCE', value: rule => printable(resourceText(rule)) },
  { title: 'FROM', value: rule => (rule.host === WILDCARD ? 'anywhere' : rule.host) }
]
