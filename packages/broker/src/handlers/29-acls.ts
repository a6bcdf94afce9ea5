// Handles DescribeAcls, CreateAcls and DeleteAcls v1–3: shows and changes ACLs. Without an authorizer there is no
// access control: MirrorMaker 2 then does not sync ACLs, and user interfaces hide them.
import {
  type CreateAclsRequest,
  type CreateAclsResponse,
  createAclsApi,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  deleteAclsApi,
  describeAclsApi,
  Errors,
  type Input
} from '@streambus/protocol'
import { createAcls, deleteAcls } from '../controller/acl-commands.ts'
import type { Commands, Refusal } from '../controller/controller.ts'
import type { AclRule } from '../security/acl/rule.ts'
import { ruleFilter } from '../security/acl/rule-filter.ts'
import {
  CLUSTER_NAME,
  OPERATION_CODES,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  wordOf
} from '../security/acl/terms.ts'
import type { AnyHandler, Handler, RequestContext } from './handler.ts'

export interface AclDependencies {
  readonly controller: Commands
  /** There is an authorizer. */
  readonly isEnabled: boolean
}

const DISABLED: Refusal = { errorCode: Errors.SECURITY_DISABLED.code, errorMessage: 'No Authorizer is configured.' }
const NOT_ALLOWED: Refusal = {
  errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code,
  errorMessage: 'Cluster authorization failed.'
}

/** Returns an error if the client is not authorized or ACLs are disabled, and null otherwise. */
function requestError({ isEnabled }: AclDependencies, { access }: RequestContext, operation: 'DESCRIBE' | 'ALTER') {
  if (!access.isAllowed(operation, 'CLUSTER', CLUSTER_NAME)) return NOT_ALLOWED
  return isEnabled ? null : DISABLED
}

export function aclHandlers(dependencies: AclDependencies): readonly AnyHandler[] {
  return [describeAclsHandler(dependencies), createAclsHandler(dependencies), deleteAclsHandler(dependencies)]
}

export function describeAclsHandler(dependencies: AclDependencies): Handler<DescribeAclsRequest, DescribeAclsResponse> {
  return {
    api: describeAclsApi,
    handle(request, context) {
      const error = requestError(dependencies, context, 'DESCRIBE')
      if (error !== null) return { ...error, resources: [] }
      const filter = filterOf(request)
      if (typeof filter !== 'function') return { ...filter, resources: [] }
      const rules = [...dependencies.controller.image.acls.all()].filter(filter)
      return { errorCode: Errors.NONE.code, errorMessage: null, resources: byResource(rules) }
    }
  }
}

export function createAclsHandler(dependencies: AclDependencies): Handler<CreateAclsRequest, CreateAclsResponse> {
  return {
    api: createAclsApi,
    async handle({ creations }, context) {
      const error = requestError(dependencies, context, 'ALTER')
      if (error !== null) return { results: creations.map(() => error) }
      return { results: (await createAcls(dependencies.controller, creations.map(ruleOf))).map(shown) }
    }
  }
}

export function deleteAclsHandler(dependencies: AclDependencies): Handler<DeleteAclsRequest, DeleteAclsResponse> {
  return {
    api: deleteAclsApi,
    async handle({ filters }, context) {
      const error = requestError(dependencies, context, 'ALTER')
      if (error !== null) return { filterResults: filters.map(() => ({ ...error, matchingAcls: [] })) }
      const deleted = await deleteAcls(dependencies.controller, filters.map(filterOf))
      const filterResults = deleted.map(({ rules, ...result }) => ({
        ...shown(result),
        matchingAcls: rules.map(rule => ({
          errorCode: Errors.NONE.code,
          errorMessage: null,
          ...resourceOf(rule),
          ...entryOf(rule)
        }))
      }))
      return { filterResults }
    }
  }
}

function shown({ errorCode, errorMessage }: Refusal) {
  return { errorCode, errorMessage: errorCode === Errors.NONE.code ? null : errorMessage }
}

function invalid(errorMessage: string): Refusal {
  return { errorCode: Errors.INVALID_REQUEST.code, errorMessage }
}

function filterOf(request: DescribeAclsRequest): ((rule: AclRule) => boolean) | Refusal {
  const filter = ruleFilter({
    resourceType: request.resourceTypeFilter,
    resourceName: request.resourceNameFilter,
    patternType: request.patternTypeFilter,
    principal: request.principalFilter,
    host: request.hostFilter,
    operation: request.operation,
    permission: request.permissionType
  })
  return typeof filter === 'string' ? invalid(filter) : filter
}

function ruleOf(creation: CreateAclsRequest['creations'][number]): AclRule | Refusal {
  const resourceType = wordOf(RESOURCE_CODES, creation.resourceType)
  const patternType = wordOf(PATTERN_CODES, creation.resourcePatternType)
  const operation = wordOf(OPERATION_CODES, creation.operation)
  const permission = wordOf(PERMISSION_CODES, creation.permissionType)
  if (resourceType === undefined) return invalid(`resource type ${creation.resourceType} is not valid in an ACL`)
  if (patternType === undefined) return invalid(`pattern type ${creation.resourcePatternType} is not valid in an ACL`)
  if (operation === undefined) return invalid(`operation ${creation.operation} is not valid in an ACL`)
  if (permission === undefined) return invalid(`permission ${creation.permissionType} is not valid in an ACL`)
  const { resourceName, principal, host } = creation
  return { resourceType, resourceName, patternType, principal, host, operation, permission }
}

function resourceOf({ resourceType, resourceName, patternType }: AclRule) {
  return { resourceType: RESOURCE_CODES[resourceType], resourceName, patternType: PATTERN_CODES[patternType] }
}

function entryOf({ principal, host, operation, permission }: AclRule) {
  return { principal, host, operation: OPERATION_CODES[operation], permissionType: PERMISSION_CODES[permission] }
}

type ResourceResponse = Input<DescribeAclsResponse>['resources'][number]

function byResource(rules: readonly AclRule[]): ResourceResponse[] {
  const resources = new Map<string, { readonly resource: AclRule; readonly acls: ResourceResponse['acls'][number][] }>()
  for (const rule of rules) {
    const key = `${rule.resourceType} ${rule.patternType} ${rule.resourceName}`
    const known = resources.get(key) ?? { resource: rule, acls: [] }
    known.acls.push(entryOf(rule))
    resources.set(key, known)
  }
  return Array.from(resources.values(), ({ resource, acls }) => ({ ...resourceOf(resource), acls }))
}
