// Encodes an ACL for CreateAcls and DeleteAcls requests.
import type { CreateAclsRequest, DeleteAclsRequest } from '@streambus/protocol'
import type { AclRule } from './rule.ts'
import { OPERATION_CODES, PATTERN_CODES, PERMISSION_CODES, RESOURCE_CODES } from './terms.ts'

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
