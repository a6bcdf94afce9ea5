// Builds, creates and deletes ACLs.
import { type createAcls, type deleteAcls, viaAnyBroker } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import { finalError, retrying } from '../../faults/safety/session.ts'
import { holds } from '../kit/violation.ts'
import type { SimCluster } from './sim-cluster.ts'

export const AUTHORIZER_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS'
}

/** A name that ends with a dot is a prefix. */
export type Right = readonly [AclRule['operation'], AclRule['resourceType'], name: string]

export function aclOf(user: string, right: Right, permission: AclRule['permission'] = 'ALLOW'): AclRule {
  const [operation, resourceType, resourceName] = right
  const patternType = resourceName.endsWith('.') ? 'PREFIXED' : 'LITERAL'
  return { principal: `User:${user}`, host: '*', operation, permission, resourceType, resourceName, patternType }
}

export function changeAcls(
  cluster: SimCluster,
  change: typeof createAcls | typeof deleteAcls,
  rules: readonly AclRule[]
): Promise<void> {
  const session = cluster.session()
  const attempt = async (): Promise<void> => requireAccepted(await change(viaAnyBroker(session.client), rules))
  return retrying(session, attempt).finally(() => session.end('kill'))
}

/** Throws a retriable error, or a Violation for any other. */
export function requireAccepted(results: readonly { readonly errorCode: number }[]): void {
  for (const result of results) holds(finalError(result.errorCode) === 'NONE', 'REJECTED', () => JSON.stringify(result))
}
