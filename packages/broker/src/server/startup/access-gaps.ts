// Finds ACLs and users that the cluster has but this broker does not enforce.
import type { Config } from '../../config/load.ts'
import type { MetadataImage } from '../../metadata/image.ts'

/**
 * Returns warnings for the operator. As in Kafka, each broker configures its own authorizer and authentication, so a
 * broker that lacks them in a secured cluster is probably open by mistake.
 */
export function accessGaps(
  { values, protocols }: Pick<Config, 'values' | 'protocols'>,
  { acls, scramUsers }: Pick<MetadataImage, 'acls' | 'scramUsers'>
): readonly string[] {
  const gaps: string[] = []
  if (acls.size > 0 && values['authorizer.class.name'] === '') {
    gaps.push(
      'the cluster has ACLs, but this broker does not enforce them: set authorizer.class.name as on the other brokers, or delete the ACLs'
    )
  }
  // Users may exist only for the admin port.
  const isUsed = protocols.some(protocol => protocol !== 'PLAINTEXT') || values['admin.users'].length > 0
  if (scramUsers.size > 0 && !isUsed) {
    gaps.push(
      'the cluster has users, but this broker does not authenticate clients: start it with --secure, or add a SASL_SSL listener'
    )
  }
  return gaps
}
