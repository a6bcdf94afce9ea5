// An ACL allows or denies a principal an operation on a resource pattern. Defines its fields and their protocol codes.
export type Operation = Exclude<keyof typeof OPERATION_CODES, 'ALL'>
export type ResourceType = keyof typeof RESOURCE_CODES
export type PatternType = keyof typeof PATTERN_CODES
export type Permission = keyof typeof PERMISSION_CODES

export const OPERATION_CODES = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15
} as const

export const RESOURCE_CODES = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
  /** A schema registry subject. Kafka has no such resource type, so the code is far from Kafka's codes. */
  SUBJECT: 100
} as const

/** LITERAL matches one resource name, or all names with `*`. PREFIXED matches the names with a prefix. */
export const PATTERN_CODES = { LITERAL: 3, PREFIXED: 4 } as const

export const PERMISSION_CODES = { DENY: 2, ALLOW: 3 } as const

/** The filter code that matches any value. */
export const ANY_CODE = 1
/** The filter pattern type that selects every ACL that applies to a resource name: literal, prefixed or wildcard. */
export const MATCH_CODE = 2

/** The one resource of the type CLUSTER. */
export const CLUSTER_NAME = 'kafka-cluster'

/** Matches every resource name or every host. */
export const WILDCARD = '*'

/** The enum name of a protocol code; undefined if the code is unknown. */
export function wordOf<EnumName extends string>(
  codes: Readonly<Record<EnumName, number>>,
  code: number
): EnumName | undefined {
  return (Object.keys(codes) as EnumName[]).find(enumName => codes[enumName] === code)
}

/** A stand-in for an unspecified client address. Only ACLs whose host is `*` match it. */
export const UNLISTED_HOST = 'anywhere'

export interface AclRule {
  readonly resourceType: ResourceType
  readonly resourceName: string
  readonly patternType: PatternType
  /** For example `User:alice`. `User:*` matches all users. */
  readonly principal: string
  /** An IP address, or `*` for all hosts. */
  readonly host: string
  readonly operation: Operation | 'ALL'
  readonly permission: Permission
}

/** A map key that is equal for equal ACLs. */
export function ruleKey(rule: AclRule): string {
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = rule
  return JSON.stringify([resourceType, resourceName, patternType, principal, host, operation, permission])
}

/**
 * Returns a validation error, or null. An ACL that can never match is invalid, because such a DENY would appear to
 * protect a resource and block nothing.
 */
export function ruleProblem({ resourceType, resourceName, patternType, principal, host }: AclRule): string | null {
  if (resourceName === '') return 'the resource name is empty'
  if (resourceType === 'CLUSTER' && !(patternType === 'LITERAL' && isClusterName(resourceName))) {
    return `the only name for the CLUSTER resource is ${CLUSTER_NAME}`
  }
  if (resourceType === 'SUBJECT' && resourceName.startsWith(':.')) {
    return 'an ACL on a subject applies in every context: leave out the context'
  }
  if (!/^[^:]+:./s.test(principal))
    return `principal "${principal}" has no type: write User:NAME, or User:* for all users`
  if (host !== WILDCARD && canonicalHost(host) === null) return `host "${host}" is neither an IP address nor *`
  return null
}

function isClusterName(name: string): boolean {
  return name === CLUSTER_NAME || name === WILDCARD
}

const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1?\d?\d)(?:\.(?!$)|$)){4}$/

/** Normalizes an IP address, because Java and Node format IPv6 differently. Null if `host` is not an IP address. */
export function canonicalHost(host: string): string | null {
  const unmappedHost = host.replace(/^::ffff:(?=\d+\.)/i, '')
  if (IPV4.test(unmappedHost)) return unmappedHost
  const address = unmappedHost.replace(/%.*$/, '')
  if (!/^[\da-f:.]*:[\da-f:.]*$/i.test(address)) return null
  const url = URL.parse(`http://[${address}]/`)
  return url === null ? null : url.hostname.slice(1, -1)
}
