// Gives the console the ACLs, SCRAM users and quotas, and the authorizer's decision on a hypothetical request.
import type { Authorizer } from '@streambus/admin/acl'
import {
  CLUSTER_NAME,
  lower,
  OPERATION_CODES,
  type Operation,
  principalOf,
  RESOURCE_CODES,
  type ResourceType,
  UNLISTED_HOST,
  verdictText
} from '@streambus/admin/acl'
import type { AccessFacts } from '@streambus/console'
import type { ConfigValues } from '../../config/schema.ts'
import { superUsersOf } from '../../config/settings/access.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { QuotaEntity } from '../../security/quota/quota-table.ts'

const OPERATIONS = (Object.keys(OPERATION_CODES) as (Operation | 'ALL')[]).filter(name => name !== 'ALL')
const RESOURCE_TYPES = Object.keys(RESOURCE_CODES) as ResourceType[]

type Image = Pick<MetadataImage, 'acls' | 'scramUsers' | 'quotas'>

/** Uses the same authorizer as the request handlers, but does not count or log denials. */
export function consoleAccess(
  values: ConfigValues,
  { acls, scramUsers, quotas }: Image,
  authorizer: Authorizer | null
): AccessFacts {
  return {
    isOn: authorizer !== null,
    superUsers: [...superUsersOf(values['super.users'])],
    allowsUnruled: values['allow.everyone.if.no.acl.found'],
    operations: OPERATIONS.map(lower),
    rules: () => acls.all(),
    *users() {
      for (const name of scramUsers.names()) yield { name, mechanisms: scramUsers.mechanismsOf(name) }
    },
    *quotas() {
      for (const { entity, values: limits } of quotas.all()) {
        yield { holder: entityText(entity), entity, limits: Object.fromEntries(limits) }
      }
    },
    decide(request) {
      const operation = OPERATIONS.find(name => lower(name) === request.operation)
      const type = RESOURCE_TYPES.find(name => lower(name) === request.type)
      if (authorizer === null || operation === undefined || type === undefined) return null
      const principal = principalOf(request.principal)
      const resource = { type, name: type === 'CLUSTER' ? CLUSTER_NAME : request.name }
      const decision = authorizer.decide({ principal, host: request.host || UNLISTED_HOST }, operation, resource)
      const text = verdictText({ principal, operation, resource, decision })
      return { isAllowed: decision.isAllowed, text }
    }
  }
}

function entityText({ user, clientId }: QuotaEntity): string {
  const parts = [
    ['user', user],
    ['client id', clientId]
  ] as const
  return parts
    .flatMap(([kind, name]) => (name === undefined ? [] : [name === null ? `default ${kind}` : `${kind} ${name}`]))
    .join(', ')
}
