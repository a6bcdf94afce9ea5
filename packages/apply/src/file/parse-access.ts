// Parses the sections `users`, `acls` and `quotas`.
import { ALL_MECHANISMS, entityKey } from '@streambus/admin'
import {
  type AclRule,
  CLUSTER_NAME,
  OPERATION_CODES,
  principalOf,
  type ResourceType,
  ruleProblem,
  WILDCARD
} from '@streambus/admin/acl'
import { byteRateOf } from '@streambus/client'
import type { AclSpec, QuotaSpec, UserSpec } from '../spec.ts'
import { type Inputs, referencedText, type YamlValue } from './yaml-value.ts'

/** The keys of an ACL that name its resource. */
export const RESOURCE_KEYS = {
  topic: 'TOPIC',
  group: 'GROUP',
  transactionalId: 'TRANSACTIONAL_ID',
  subject: 'SUBJECT',
  cluster: 'CLUSTER',
  delegationToken: 'DELEGATION_TOKEN',
  user: 'USER'
} as const satisfies Record<string, ResourceType>

/** The keys of a quota that name an entity, or the default entity, by Kafka's entity type. */
export const ENTITY_KEYS = {
  user: ['user', 'eachUser'],
  'client-id': ['clientId', 'eachClient'],
  ip: ['ip', 'eachIp']
} as const

const RESOURCES = Object.keys(RESOURCE_KEYS) as (keyof typeof RESOURCE_KEYS)[]
const OPERATIONS = Object.keys(OPERATION_CODES) as AclRule['operation'][]
/** Limits the number of ACLs, because an entry expands to principals × resources × hosts × operations. */
const ACLS_MAX = 200_000

export function parseUsers(users: YamlValue, inputs: Inputs): UserSpec[] {
  return [...users.entries()].map(([name, user]) => {
    if (name === '') user.fail('the username is empty')
    const { password, mechanisms } = user.fields(['password', 'mechanisms'])
    return {
      name,
      at: user.at,
      mechanisms: [...new Set(mechanisms?.oneOrMore().map(each => each.oneOf(ALL_MECHANISMS)) ?? ALL_MECHANISMS)],
      password: password && parsePassword(password, inputs)
    }
  })
}

function parsePassword(password: YamlValue, inputs: Inputs): string | undefined {
  // Do not print unknown keys: YAML parses a literal password such as `{secret}` as a mapping with that key.
  const source = password.isMapping ? password.entries() : new Map<string, YamlValue>()
  const env = source.get('env')
  const file = source.get('file')
  let text: string | undefined
  if (source.size === 1 && env !== undefined) {
    text = Object.hasOwn(inputs.env, env.text()) ? inputs.env[env.text()] : undefined
    if (text === undefined) env.fail(`the environment variable ${env.text()} is not set`)
  } else if (source.size === 1 && file !== undefined) text = referencedText(file, inputs, true)?.replace(/\r?\n$/, '')
  else password.fail('password must be { env: VARIABLE } or { file: PATH }; the file itself cannot contain one')
  if (text === '') password.fail('the password is empty')
  return text
}

export function parseAcls(acls: YamlValue): AclSpec[] {
  const specs: AclSpec[] = []
  for (const acl of acls.items()) {
    for (const rule of rulesOf(acl)) {
      const problem = specs.length === ACLS_MAX ? `the file declares more than ${ACLS_MAX} ACLs` : ruleProblem(rule)
      if (problem !== null) acl.fail(problem)
      if (specs.length === ACLS_MAX) return specs
      specs.push({ at: acl.at, rule })
    }
  }
  return specs
}

function* rulesOf(acl: YamlValue): Generator<AclRule> {
  const fields = acl.fields(['principal', 'allow', 'deny', ...RESOURCES, 'prefix', 'host'])
  const texts = (value: YamlValue | undefined): string[] => value?.oneOrMore().map(each => each.text()) ?? []
  const pattern = fields.prefix?.boolean() === true ? 'PREFIXED' : 'LITERAL'
  const resources = RESOURCES.flatMap(key => {
    const names = key !== 'cluster' ? texts(fields[key]) : clusterNames(fields.cluster)
    const patternType = key === 'cluster' ? 'LITERAL' : pattern
    return names.map(resourceName => ({ resourceType: RESOURCE_KEYS[key], resourceName, patternType }) as const)
  })
  const grants = (['allow', 'deny'] as const).flatMap(key =>
    (fields[key]?.oneOrMore() ?? []).map(each => {
      return { permission: key === 'allow' ? 'ALLOW' : 'DENY', operation: each.oneOf(OPERATIONS) } as const
    })
  )
  if (fields.principal === undefined) return acl.fail('an ACL needs a principal')
  if (grants.length === 0) return acl.fail('an ACL needs allow or deny, with a list of operations')
  if (resources.length === 0) return acl.fail(`an ACL needs a resource: ${RESOURCES.join(', ')}`)
  const hosts = fields.host === undefined ? [WILDCARD] : texts(fields.host)
  for (const principal of texts(fields.principal).map(principalOf)) {
    for (const resource of resources) {
      for (const host of hosts) for (const grant of grants) yield { ...resource, principal, host, ...grant }
    }
  }
}

function clusterNames(cluster: YamlValue | undefined): string[] {
  if (cluster === undefined) return []
  const text = cluster.text()
  return text === WILDCARD || text === CLUSTER_NAME ? [text] : cluster.boolean() ? [CLUSTER_NAME] : []
}

export function parseQuotas(quotas: YamlValue): QuotaSpec[] {
  const positionsByEntity = new Map<string, string>()
  const entityKeys = Object.values(ENTITY_KEYS).flat()
  return quotas.items().map(quota => {
    const fields = quota.fields([...entityKeys, 'limits'])
    const entity = Object.entries(ENTITY_KEYS).flatMap(([entityType, [nameKey, defaultKey]]) => {
      const entityName = fields[nameKey]?.text() ?? null
      const isDefault = fields[defaultKey]?.boolean() === true
      if (entityName !== null && isDefault) quota.fail(`${nameKey} and ${defaultKey} are mutually exclusive`)
      return entityName !== null || isDefault ? [{ entityType, entityName }] : []
    })
    if (entity.length === 0) quota.fail(`a quota needs an entity: ${entityKeys.join(', ')}`)
    if (fields.limits === undefined) quota.fail('a quota needs limits, such as producer_byte_rate')
    const duplicatePosition = positionsByEntity.get(entityKey(entity))
    if (duplicatePosition !== undefined) quota.fail(`this entity already has a quota at ${duplicatePosition}`)
    positionsByEntity.set(entityKey(entity), quota.at)
    const limits = [...(fields.limits?.entries() ?? [])].map(([key, value]) => [key, parseLimit(key, value)] as const)
    return { at: quota.at, entity, limits: new Map(limits) }
  })
}

function parseLimit(key: string, value: YamlValue): number {
  const text = value.text()
  let limit = Number(text)
  try {
    if (key.endsWith('_byte_rate')) limit = byteRateOf(key, text)
  } catch (error) {
    value.fail((error as Error).message)
  }
  if (!(Number.isFinite(limit) && limit > 0)) value.fail(`${key} is '${text}'; expected a number greater than 0`)
  return limit
}
