// One ACL: allows or denies a principal an operation on a resource pattern.
import {
  CLUSTER_NAME,
  type Operation,
  type PatternType,
  type Permission,
  type ResourceType,
  WILDCARD
} from './terms.ts'

export interface AclRule {
  readonly resourceType: ResourceType
  readonly resourceName: string
  readonly patternType: PatternType
  /** `User:alice`; `User:*` is everybody. */
  readonly principal: string
  /** An address, or `*`. */
  readonly host: string
  readonly operation: Operation | 'ALL'
  readonly permission: Permission
}

/** Equal for rules that say the same. */
export function ruleKey(rule: AclRule): string {
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = rule
  return JSON.stringify([resourceType, resourceName, patternType, principal, host, operation, permission])
}

/** Why a rule cannot be; null: it can. A rule that would never apply is a mistake, and a gap if it was to deny. */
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

/** One spelling for each address, because Java and Node have different ones for IPv6; null: it is none. */
export function canonicalHost(host: string): string | null {
  const plain = host.replace(/^::ffff:(?=\d+\.)/i, '')
  if (IPV4.test(plain)) return plain
  const address = plain.replace(/%.*$/, '')
  if (!/^[\da-f:.]*:[\da-f:.]*$/i.test(address)) return null
  const url = URL.parse(`http://[${address}]/`)
  return url === null ? null : url.hostname.slice(1, -1)
}
