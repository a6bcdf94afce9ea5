// Handles DescribeAcls, CreateAcls and DeleteAcls v1–3: shows and changes ACLs. Without an authorizer there is no
// access control: MirrorMaker 2 then does not sync ACLs, and user interfaces hide them.

import {
  type AclRule,
  CLUSTER_NAME,
  OPERATION_CODES,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  ruleFilter,
  wordOf
} from '@streambus/admin/acl'
import {
  type CreateAclsRequest,
  createAclsApi,
  type DescribeAclsRequest,
  deleteAclsApi,
  describeAclsApi,
  Errors
} from '@streambus/protocol'
import { createAcls, deleteAcls } from '../controller/acl-commands.ts'
import type { ApiError } from '../controller/controller.ts'
import { CLUSTER_DENIED, invalidRequestError, NO_ERROR, resultFields } from './errors.ts'
import { type HandlerOf, handler, type RequestContext, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

type AclServices = Services<'controller' | 'hasAuthorizer'>

const NO_AUTHORIZER_ERROR: ApiError = {
  errorCode: Errors.SECURITY_DISABLED.code,
  errorMessage: 'No Authorizer is configured.'
}

/** Returns an error if the client is not authorized or ACLs are disabled, and null otherwise. */
function requestError({ hasAuthorizer }: AclServices, { access }: RequestContext, operation: 'DESCRIBE' | 'ALTER') {
  if (!access.isAllowed(operation, 'CLUSTER', CLUSTER_NAME)) return CLUSTER_DENIED
  return hasAuthorizer ? null : NO_AUTHORIZER_ERROR
}

export function describeAclsHandler(services: AclServices): HandlerOf<typeof describeAclsApi> {
  return handler(describeAclsApi, (request, context) => {
    const error = requestError(services, context, 'DESCRIBE')
    if (error !== null) return { ...error, resources: [] }
    const filter = filterOf(request)
    if (typeof filter !== 'function') return { ...filter, resources: [] }
    const rules = [...services.controller.image.acls.all()].filter(filter)
    return { errorCode: Errors.NONE.code, errorMessage: null, resources: byResource(rules) }
  })
}

export function createAclsHandler(services: AclServices): HandlerOf<typeof createAclsApi> {
  return handler(createAclsApi, async ({ creations }, context) => {
    const error = requestError(services, context, 'ALTER')
    if (error !== null) return { results: creations.map(() => error) }
    return { results: (await createAcls(services.controller, creations.map(ruleOf))).map(resultFields) }
  })
}

export function deleteAclsHandler(services: AclServices): HandlerOf<typeof deleteAclsApi> {
  return handler(deleteAclsApi, async ({ filters }, context) => {
    const error = requestError(services, context, 'ALTER')
    if (error !== null) return { filterResults: filters.map(() => ({ ...error, matchingAcls: [] })) }
    const deletions = await deleteAcls(services.controller, filters.map(filterOf))
    const filterResults = deletions.map(({ rules, ...result }) => ({
      ...resultFields(result),
      matchingAcls: rules.map(rule => ({ ...NO_ERROR, ...resourceOf(rule), ...entryOf(rule) }))
    }))
    return { filterResults }
  })
}

function filterOf(request: DescribeAclsRequest): ((rule: AclRule) => boolean) | ApiError {
  const filter = ruleFilter({
    resourceType: request.resourceTypeFilter,
    resourceName: request.resourceNameFilter,
    patternType: request.patternTypeFilter,
    principal: request.principalFilter,
    host: request.hostFilter,
    operation: request.operation,
    permission: request.permissionType
  })
  return typeof filter === 'string' ? invalidRequestError(filter) : filter
}

function ruleOf(creation: CreateAclsRequest['creations'][number]): AclRule | ApiError {
  const resourceType = wordOf(RESOURCE_CODES, creation.resourceType)
  const patternType = wordOf(PATTERN_CODES, creation.resourcePatternType)
  const operation = wordOf(OPERATION_CODES, creation.operation)
  const permission = wordOf(PERMISSION_CODES, creation.permissionType)
  if (resourceType === undefined)
    return invalidRequestError(`resource type ${creation.resourceType} is not valid in an ACL`)
  if (patternType === undefined)
    return invalidRequestError(`pattern type ${creation.resourcePatternType} is not valid in an ACL`)
  if (operation === undefined) return invalidRequestError(`operation ${creation.operation} is not valid in an ACL`)
  if (permission === undefined)
    return invalidRequestError(`permission ${creation.permissionType} is not valid in an ACL`)
  const { resourceName, principal, host } = creation
  return { resourceType, resourceName, patternType, principal, host, operation, permission }
}

function resourceOf({ resourceType, resourceName, patternType }: AclRule) {
  return { resourceType: RESOURCE_CODES[resourceType], resourceName, patternType: PATTERN_CODES[patternType] }
}

function entryOf({ principal, host, operation, permission }: AclRule) {
  return { principal, host, operation: OPERATION_CODES[operation], permissionType: PERMISSION_CODES[permission] }
}

type ResourceResponse = ResponseOf<typeof describeAclsApi>['resources'][number]

function byResource(rules: readonly AclRule[]): ResourceResponse[] {
  const resources = new Map<string, { readonly resource: AclRule; readonly acls: ResourceResponse['acls'][number][] }>()
  for (const rule of rules) {
    const key = `${rule.resourceType} ${rule.patternType} ${rule.resourceName}`
    const entry = resources.get(key) ?? { resource: rule, acls: [] }
    entry.acls.push(entryOf(rule))
    resources.set(key, entry)
  }
  return Array.from(resources.values(), ({ resource, acls }) => ({ ...resourceOf(resource), acls }))
}
