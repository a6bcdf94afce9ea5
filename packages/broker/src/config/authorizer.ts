// Creates the authorizer from the settings, and finds the ACLs and users that the settings leave unenforced.

import type { RuleSet } from '@streambus/admin/acl'
import { Authorizer } from '@streambus/admin/acl'
import type { Config } from './load.ts'
import type { ConfigValues } from './schema.ts'
import { superUsersOf } from './settings/access.ts'

/** Creates the authorizer, or returns null if none is configured. */
export function authorizerOf(values: ConfigValues, rules: RuleSet): Authorizer | null {
  if (values['authorizer.class.name'] === '') return null
  return new Authorizer({
    rules,
    superUsers: superUsersOf(values['super.users']),
    allowsUnruled: values['allow.everyone.if.no.acl.found']
  })
}

/**
 * Returns warnings for the operator. As in Kafka, each broker configures its own authorizer and authentication, so a
 * broker that lacks them in a secured cluster is probably open by mistake.
 */
export function accessControlWarnings(
  { values, protocols }: Pick<Config, 'values' | 'protocols'>,
  { acls, scramUsers }: Readonly<Record<'acls' | 'scramUsers', { readonly size: number }>>
): readonly string[] {
  const warnings: string[] = []
  if (acls.size > 0 && values['authorizer.class.name'] === '') {
    warnings.push(
      'the cluster has ACLs, but this broker does not enforce them: set authorizer.class.name as on the other brokers, or delete the ACLs'
    )
  }
  // A broker with only PLAINTEXT listeners may still need SCRAM users, for logins to its admin port.
  const needsUsers = protocols.some(protocol => protocol !== 'PLAINTEXT') || values['admin.users'].length > 0
  if (scramUsers.size > 0 && !needsUsers) {
    warnings.push(
      'the cluster has users, but this broker does not authenticate clients: start it with --secure, or add a SASL_SSL listener'
    )
  }
  return warnings
}
