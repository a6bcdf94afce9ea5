// Reports where `allow.everyone.if.no.acl.found` gives clients other access here than at the source.
import { readAcls, readOpenAccess, viaAnyBroker } from '@streambus/admin'
import { type AclRule, CLUSTER_NAME, lower, matchesResourceName } from '@streambus/admin/acl'
import { shellWord } from '@streambus/base/format'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { repeating, Workers } from '../workers.ts'
import { type CopyResult, copyResult, type Pass } from './copy-result.ts'

const INTERVAL_MS = 60_000
const SETTING = 'allow.everyone.if.no.acl.found'

/** The resources whose ACLs a migration does not copy, although they control the access to what it copies. */
const GUARDED = [
  { type: 'CLUSTER', name: CLUSTER_NAME, option: '--cluster', power: 'change ACLs' },
  { type: 'TOPIC', name: SCHEMAS_TOPIC, option: `--topic ${SCHEMAS_TOPIC}`, power: 'access all schemas' }
] as const

/** The resources that have ACLs at the source, but are open to every user here. */
export function unguardedResources({ context, link }: Pass, rules: readonly AclRule[]): CopyResult[] {
  if (link.isStandby || !context.settings()[SETTING]) return []
  return GUARDED.flatMap(({ type, name, option, power }) => {
    const guards = rules.filter(rule => rule.resourceType === type && matchesResourceName(rule, name))
    // A wildcard ACL of topics is copied, or reported as not copied.
    const isCopied = guards.some(rule => type === 'TOPIC' && rule.resourceName === '*')
    // The message suggests an ACL to add. It skips an ALLOW of everything for all users, which would guard nothing.
    const guard = guards.find(
      each => !(each.principal === 'User:*' && each.operation === 'ALL' && each.permission === 'ALLOW')
    )
    const isUnused = type === 'TOPIC' && link.schemaRegistry === 'none'
    if (guard === undefined || isCopied || isUnused || !context.image.acls.about(type, name).next().done) return []
    const words = [
      shellWord(guard.principal),
      lower(guard.operation),
      option,
      ...(guard.permission === 'DENY' ? ['--deny'] : [])
    ]
    const message =
      `every user may ${power} in this cluster, because it has ${SETTING}=true and lacks the source's ACLs for that; ` +
      `add them here, beginning with \`streambus acl add ${words.join(' ')}\``
    return [copyResult('acl', '', 'failed', message)]
  })
}

export async function checkOpenAccess({ context, link }: Pass): Promise<CopyResult[]> {
  const warnings = await compare(context, link).catch(() => [])
  return warnings.map(({ message }) => copyResult('acl', '', 'skipped', message))
}

/** A failure is not reported here or by `checkOpenAccess`, because the copy of the ACLs reports it. */
export function openAccessWorkers(context: MirrorContext): Workers {
  const task = { intervalMs: INTERVAL_MS, run: (link: MirrorLink) => compare(context, link), failure: () => [] }
  const isNeeded = (link: MirrorLink): boolean => context.isActiveController() && !link.isPromoted
  return new Workers(context, () => repeating(context, [task]), isNeeded)
}

async function compare({ settings, source }: MirrorContext, link: MirrorLink): Promise<MirrorProblem[]> {
  if (settings()['authorizer.class.name'] === '' || settings()[SETTING]) return []
  const hasAuthorizer = (await readAcls(viaAnyBroker(source(link)))) !== null
  const isOpen = !hasAuthorizer || (await readOpenAccess(source(link)))
  if (isOpen === false) return []
  const cause = !hasAuthorizer ? 'has no authorizer' : `${isOpen ? 'has' : 'may have'} ${SETTING}=true`
  const message =
    `the source ${cause}, but this cluster denies clients that have no ACLs; ` +
    `before they move, add their ACLs here with \`streambus acl add\`, or add an ACL on the cluster and then set ${SETTING}=true here`
  return [{ kind: 'open-access', subject: '', message }]
}
