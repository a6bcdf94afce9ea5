// Finds the usernames that have rights through a broker's settings, and not through ACLs.
import { ConfigResourceType, describeConfigs, readAcls, readOpenAccess, viaAnyBroker } from '@streambus/admin'
import { superUsersOf } from '../../config/settings/access.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { isDenied } from './copy-result.ts'

const USER_PREFIX = 'User:'

/** The names in this broker's `super.users` and `admin.users`. */
export function localPrivilegedUsers({ settings }: MirrorContext): string[] {
  const superUsers = [...superUsersOf(settings()['super.users'])].filter(each => each.startsWith(USER_PREFIX))
  return [
    ...superUsers.map(principal => principal.slice(USER_PREFIX.length)),
    ...settings()['admin.users'].map(entry => entry.split(':')[0] ?? '')
  ]
}

/** The settings are static, so they can differ between brokers. Rejects if a live broker does not respond. */
export async function readPrivilegedUsers(context: MirrorContext): Promise<Set<string>> {
  const { nodeId, image, peers } = context
  const otherIds = [...image.brokers].filter(([id, { isFenced }]) => id !== nodeId && !isFenced).map(([id]) => id)
  const lists = await Promise.all(otherIds.map(id => peers.call(id, 'privilegedUsers', [])))
  return new Set([...localPrivilegedUsers(context), ...lists.flat()])
}

/**
 * Whether the standby will reject the reverse mirror's cuts after a switch. Its promotion copies this cluster's SCRAM
 * users. A cluster that has such secrets and no authorizer exports its metadata only to a super user, and cuts need
 * that export.
 */
export async function willNeedSuperUser(
  { settings, image, source }: MirrorContext,
  link: MirrorLink
): Promise<boolean> {
  // A standby without an authorizer copies no users from a primary that has one.
  if (settings()['authorizer.class.name'] !== '' || image.scramUsers.size === 0 || !link.copiesAcls) return false
  // Without an authorizer or super users, this cluster exports no users either, so the standby cannot copy them.
  if (superUsersOf(settings()['super.users']).size === 0) return false
  const client = source(link)
  if (await hasAuthorizer(client)) return false
  const [broker] = (await client.retry(() => client.metadata([]))).brokers
  const entries = await describeConfigs(client, { type: ConfigResourceType.broker, name: String(broker?.nodeId) })
  return superUsersOf(entries.find(({ name }) => name === 'super.users')?.value ?? '').size === 0
}

async function hasAuthorizer(cluster: ReturnType<MirrorContext['source']>): Promise<boolean> {
  const rules = await readAcls(viaAnyBroker(cluster)).catch((error: unknown) => {
    if (isDenied(error)) return []
    throw error
  })
  return rules !== null
}

/** Whether a user without ACLs has rights in this cluster that it may lack at the source. */
export async function isMorePermissive({ settings, source }: MirrorContext, link: MirrorLink): Promise<boolean> {
  const authorizes = settings()['authorizer.class.name'] !== ''
  if (authorizes && !settings()['allow.everyone.if.no.acl.found']) return false
  return (await hasAuthorizer(source(link))) && !(authorizes && (await readOpenAccess(source(link))) === true)
}
