// Converts ACLs, ACL filters and authorized operations to and from their form in the Kafka protocol.
import type { CreateAclsRequest, DeleteAclsRequest, DescribeAclsResponse } from '@streambus/protocol'
import {
  type AclRule,
  ANY_CODE,
  MATCH_CODE,
  OPERATION_CODES,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  WILDCARD,
  wordOf
} from './rule.ts'

/** A filter that matches every ACL of one resource type, once `resourceTypeFilter` is added. */
export const ANY_ACL_FILTER = {
  resourceNameFilter: null,
  patternTypeFilter: ANY_CODE,
  principalFilter: null,
  hostFilter: null,
  operation: ANY_CODE,
  permissionType: ANY_CODE
}

export function creationOf(rule: AclRule): CreateAclsRequest['creations'][number] {
  return {
    resourceType: RESOURCE_CODES[rule.resourceType],
    resourceName: rule.resourceName,
    resourcePatternType: PATTERN_CODES[rule.patternType],
    principal: rule.principal,
    host: rule.host,
    operation: OPERATION_CODES[rule.operation],
    permissionType: PERMISSION_CODES[rule.permission]
  }
}

/** A filter that matches this ACL and no other. */
export function exactFilterOf(rule: AclRule): DeleteAclsRequest['filters'][number] {
  return {
    resourceTypeFilter: RESOURCE_CODES[rule.resourceType],
    resourceNameFilter: rule.resourceName,
    patternTypeFilter: PATTERN_CODES[rule.patternType],
    principalFilter: rule.principal,
    hostFilter: rule.host,
    operation: OPERATION_CODES[rule.operation],
    permissionType: PERMISSION_CODES[rule.permission]
  }
}

/** Converts a DescribeAcls response to ACLs, and omits those with unknown codes. */
export function aclsOf({ resources }: DescribeAclsResponse): AclRule[] {
  return resources.flatMap(resource =>
    resource.acls.flatMap(({ principal, host, operation, permissionType }): AclRule[] => {
      const enums = {
        resourceType: wordOf(RESOURCE_CODES, resource.resourceType),
        patternType: wordOf(PATTERN_CODES, resource.patternType),
        operation: wordOf(OPERATION_CODES, operation),
        permission: wordOf(PERMISSION_CODES, permissionType)
      }
      if (Object.values(enums).includes(undefined)) return []
      return [{ ...(enums as AclRule), resourceName: resource.resourceName, principal, host }]
    })
  )
}

/** Tests Kafka's bit field of authorized operations. A negative value means that the broker did not report them. */
export function isAuthorized(operations: number, operation: keyof typeof OPERATION_CODES): boolean {
  return operations < 0 || (operations & (1 << OPERATION_CODES[operation])) !== 0
}

/** An ACL filter with the protocol's numeric codes. A null name matches any name. */
export interface FilterCodes {
  readonly resourceType: number
  readonly resourceName: string | null
  readonly patternType: number
  readonly principal: string | null
  readonly host: string | null
  readonly operation: number
  readonly permission: number
}

/** Returns a predicate for the filter, or an error message if it has an unknown code. */
export function ruleFilter(filter: FilterCodes): ((rule: AclRule) => boolean) | string {
  const type = filterEnumOf(RESOURCE_CODES, filter.resourceType)
  const operation = filterEnumOf(OPERATION_CODES, filter.operation)
  const permission = filterEnumOf(PERMISSION_CODES, filter.permission)
  const pattern = filter.patternType === MATCH_CODE ? null : filterEnumOf(PATTERN_CODES, filter.patternType)
  if (type === undefined) return `resource type ${filter.resourceType} does not exist`
  if (operation === undefined) return `operation ${filter.operation} does not exist`
  if (permission === undefined) return `permission ${filter.permission} does not exist`
  if (pattern === undefined) return `pattern type ${filter.patternType} does not exist`
  const { resourceName: name, principal, host } = filter
  const matchesName = (rule: AclRule): boolean =>
    name === null || (filter.patternType === MATCH_CODE ? matchesResourceName(rule, name) : rule.resourceName === name)
  return rule =>
    // Kafka clients do not know the resource type SUBJECT, so its ACLs match only a filter that names the type.
    (type === null ? rule.resourceType !== 'SUBJECT' : rule.resourceType === type) &&
    (pattern === null || rule.patternType === pattern) &&
    (operation === null || rule.operation === operation) &&
    (permission === null || rule.permission === permission) &&
    (principal === null || rule.principal === principal) &&
    (host === null || rule.host === host) &&
    matchesName(rule)
}

/** Whether the ACL's pattern matches the name: literally, by prefix or by wildcard. */
export function matchesResourceName({ patternType, resourceName }: AclRule, name: string): boolean {
  if (patternType === 'PREFIXED') return name.startsWith(resourceName)
  return resourceName === WILDCARD || resourceName === name
}

/** The enum name of a filter code: null for ANY, undefined for an unknown code. */
function filterEnumOf<EnumName extends string>(
  codes: Readonly<Record<EnumName, number>>,
  code: number
): EnumName | null | undefined {
  return code === ANY_CODE ? null : wordOf(codes, code)
}
