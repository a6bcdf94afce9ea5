// Tells what the cluster knows of users and rights and this broker does not ask for.
import type { Config } from '../config/load.ts'
import type { MetadataImage } from '../metadata/image.ts'

/**
 * In sentences for the operator. Kafka, too, leaves it to each broker whether it has an authorizer and asks for names;
 * where the others do, one that does not is open to everybody by mistake.
 */
export function accessGaps(
  { values, protocols }: Pick<Config, 'values' | 'protocols'>,
  { acls, scramUsers }: Pick<MetadataImage, 'acls' | 'scramUsers'>
): readonly string[] {
  const gaps: string[] = []
  if (acls.size > 0 && values['authorizer.class.name'] === '') {
    gaps.push(
      'the cluster has access rules, and this broker holds nobody to them: set authorizer.class.name as its other brokers have it, or remove the rules'
    )
  }
  // Some are there for the admin port alone.
  const isAsked = protocols.some(protocol => protocol !== 'PLAINTEXT') || values['admin.users'].length > 0
  if (scramUsers.size > 0 && !isAsked) {
    gaps.push(
      'the cluster has users, and this broker asks no client for a name: start it with --secure, if that was meant, or give it a listener with SASL_SSL'
    )
  }
  return gaps
}
