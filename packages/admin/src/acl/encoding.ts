// Encodes ACLs for CreateAcls and DeleteAcls requests, and decodes them from DescribeAcls responses.

import type { CreateAclsRequest, DeleteAclsRequest, DescribeAclsResponse } from '@streambus/protocol'
import type { AclRule } from './rule.ts'
import { ANY_CODE, OPERATION_CODES, PATTERN_CODES, PERMISSION_CODES, RESOURCE_CODES, wordOf } from './terms.ts'

/** With a `resourceTypeFilter`, it matches every ACL of that type. */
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

/** Omits ACLs with unknown codes. */
export function aclsOf({ resources }: DescribeAclsResponse): AclRule[] {
  return resources.flatMap(resource =>
    resource.acls.flatMap(({ principal, host, operation, permissionType }): AclRule[] => {
      const words = {
        resourceType: wordOf(RESOURCE_CODES, resource.resourceType),
        patternType: wordOf(PATTERN_CODES, resource.patternType),
        operation: wordOf(OPERATION_CODES, operation),
        permission: wordOf(PERMISSION_CODES, permissionType)
      }
      if (Object.values(words).includes(undefined)) return []
      return [{ ...(words as AclRule), resourceName: resource.resourceName, principal, host }]
    })
  )
}
