// Copies the source's ACLs and quotas, and deletes the copies of those that the source has deleted.
import { isDeepStrictEqual } from 'node:util'
import { aclDigest, isBrokerManagedTopic, quotaDigest, readAcls, readQuotas, viaAnyBroker } from '@streambus/admin'
import {
  type AclRule,
  matchesResourceName,
  resourceText,
  ruleKey,
  ruleProblem,
  ruleText,
  WILDCARD
} from '@streambus/admin/acl'
import { patternOfSetting } from '../../config/name-pattern.ts'
import { entityOf } from '../../controller/quota-commands.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { QUOTA_KEYS, type QuotaEntity, type QuotaKey } from '../../security/quota/quota-table.ts'
import { topicsOf } from '../context.ts'
import { type CopyResult, commit, copyResult, isDenied, isUnsupported, missingAcl, type Pass } from './copy-result.ts'
import { withInheritedCopies } from './definition.ts'
import { unguardedResources } from './open-access.ts'
import { readSourceTopics, topicSelector } from './topics.ts'

/** An ACL, or one quota of one entity. */
interface Entry {
  /** Identifies the entry, whatever its limit. */
  readonly digest: string
  readonly limit?: number
  readonly record: MetadataRecord
  readonly removal: MetadataRecord
}

export async function copyAcls(pass: Pass): Promise<CopyResult[]> {
  const { link } = pass
  const { image } = pass.context
  if (!link.copiesAcls) return []
  const isEnforced = pass.context.settings()['authorizer.class.name'] !== ''
  const rules = await readAcls(viaAnyBroker(pass.context.source(link))).catch(asObstacle)
  if (rules === 'unsupported')
    return [copyResult('acl', '', 'skipped', "the source has no API for ACLs: add its clients' permissions here")]
  if (rules === null) return [copyResult('acl', '', 'skipped', 'the source has no authorizer')]
  if (!isEnforced)
    return [
      copyResult(
        'acl',
        '',
        'skipped',
        'this cluster has no authorizer, so every client can read the copies: set authorizer.class.name'
      )
    ]
  if (rules === 'denied')
    return [copyResult('acl', '', 'denied', `${missingAcl('Describe', 'the cluster')}; or use --no-acls`)]
  const isPromoted = promotedFilter(pass)
  const isRelevant = await relevanceFilter(pass, rules)
  const findExposed = exposureFinder(pass)
  const findFenced = fenceFinder(pass)
  const copies = new Set(currentLink(pass).aclDigests)
  const wanted: Entry[] = []
  const findings = rules
    .filter(rule => isRelevant(rule) && !isPromoted(rule))
    .map(rule => {
      const notCopied = (outcome: CopyResult['outcome'], reason: string): CopyResult =>
        copyResult('acl', '', outcome, `${ruleText(rule)}: ${reason}`)
      const problem = ruleProblem(rule)
      // Without one of its DENY ACLs, the source's other ACLs would allow too much.
      if (problem !== null) return notCopied(rule.permission === 'DENY' ? 'failed' : 'skipped', problem)
      if (rule.resourceType === 'CLUSTER' && !link.isStandby)
        return notCopied('skipped', 'only a standby copies the ACLs of the cluster resource')
      const exposed = findExposed(rule)
      if (exposed !== undefined)
        return notCopied('failed', `it would apply to ${exposed}, which is not mirrored; add it here, or use --no-acls`)
      const fenced = findFenced(rule)
      if (fenced !== undefined) {
        const remedy = `remove it at the source, add it here, or run \`streambus mirror alter ${link.name} --no-acls\``
        return notCopied('failed', `it would deny writes to ${fenced} in this cluster too; ${remedy}`)
      }
      const entry = aclEntry(rule)
      wanted.push(entry)
      if (!link.isStandby && image.acls.has(rule) && !copies.has(entry.digest))
        return notCopied(
          'skipped',
          'this cluster has it already, so this mirror will not delete it when the source does'
        )
      return copyResult('acl', '', 'copied', ruleText(rule))
    })
  const sourceKeys = new Set(rules.map(ruleKey))
  await reconcile(pass, 'aclDigests', wanted, () => {
    const isPromotedNow = promotedFilter(pass)
    return Array.from(image.acls.all(), rule => ({
      ...aclEntry(rule),
      isKept: sourceKeys.has(ruleKey(rule)) || isPromotedNow(rule)
    }))
  })
  return [...findings, ...unguardedResources(pass, rules)]
}

/** Selects the ACLs that can apply to the mirror's topics, groups and schemas, or to their clients. */
async function relevanceFilter(pass: Pass, rules: readonly AclRule[]): Promise<(rule: AclRule) => boolean> {
  const { link } = pass
  const { image } = pass.context
  const isSelected = topicSelector(link)
  const groups = patternOfSetting(link.groups)
  const selected = (await readSourceTopics(pass)).filter(({ name }) => isSelected(name))
  const findTopic = topicFinder([...selected, ...topicsOf(image, link.name)])
  const isRelevant = (rule: AclRule): boolean => {
    const { resourceType, resourceName } = rule
    if (resourceType === 'GROUP') return isPattern(rule) || groups.matches(resourceName)
    if (resourceType === 'SUBJECT') return link.schemaRegistry !== 'none'
    // A DENY must be in place before a topic that it protects is discovered.
    if (resourceType !== 'TOPIC' || (isPattern(rule) && rule.permission === 'DENY')) return true
    return isSelected(resourceName) || findTopic(rule) !== undefined
  }
  const grants = rules.filter(rule => rule.permission === 'ALLOW' && isPattern(rule) && isRelevant(rule))
  // A wildcard or prefixed ALLOW also applies to resources that are not mirrored, so the DENY ACLs that restrict it are
  // copied too. ALLOW on `*` without the DENY on `payroll` would expose a later topic `payroll` here.
  const isException = ({ resourceType, permission, resourceName: name }: AclRule): boolean =>
    permission === 'DENY' &&
    (link.isStandby || (resourceType === 'TOPIC' && (isBrokerManagedTopic(name) || !image.topicByName(name)))) &&
    grants.some(grant => grant.resourceType === resourceType && matchesResourceName(grant, name))
  return rule => isRelevant(rule) || isException(rule)
}

/**
 * Selects the ACLs that apply only to promoted topics. They are no longer copied, because the operator may now deny
 * access to the source's topics, and that must not lock clients out here.
 */
function promotedFilter({ context, link }: Pass): (rule: AclRule) => boolean {
  const { image } = context
  const { promoted = [], other = [] } = Object.groupBy(topicsOf(image, link.name), ({ mirror }) =>
    mirror.state === 'promoted' ? 'promoted' : 'other'
  )
  const findPromoted = topicFinder(promoted)
  const findOther = topicFinder(other)
  return rule => findPromoted(rule) !== undefined && findOther(rule) === undefined
}

/** Returns a function that finds a topic which lacks the source's ACLs, and to which a new ACL would grant access. */
function exposureFinder({ context, link }: Pass): (rule: AclRule) => string | undefined {
  const { image } = context
  const hasSourceAcls = (mirror = ''): boolean => {
    const other = image.mirrors.links.get(mirror)
    return mirror === link.name || (other?.sourceClusterId === link.sourceClusterId && other.copiesAcls)
  }
  const findOwn = topicFinder(
    [...image.topics()].filter(({ name, mirror }) => !isBrokerManagedTopic(name) && !hasSourceAcls(mirror?.link))
  )
  const localKeys = new Set(Array.from(image.acls.all(), ruleKey))
  return rule =>
    link.isStandby || rule.permission === 'DENY' || localKeys.has(ruleKey(rule)) ? undefined : findOwn(rule)
}

/**
 * Returns a function that finds a topic whose producers a new ACL would stop here, although it was probably meant to
 * stop them only at the source: it applies to a promoted topic, or it denies Write to all users.
 */
function fenceFinder({ context, link }: Pass): (rule: AclRule) => string | undefined {
  const { image } = context
  const findPromoted = topicFinder([...image.topics()].filter(({ mirror }) => mirror?.state === 'promoted'))
  return rule => {
    const { resourceType, permission, operation, principal } = rule
    if (link.isStandby || resourceType !== 'TOPIC' || permission !== 'DENY' || image.acls.has(rule)) return undefined
    if (operation === 'WRITE' && principal === 'User:*') return resourceText(rule)
    return operation === 'WRITE' || operation === 'ALL' ? findPromoted(rule) : undefined
  }
}

/** Returns a function that finds one of the topics to which an ACL applies. */
function topicFinder(topics: readonly { readonly name: string }[]): (rule: AclRule) => string | undefined {
  const names = new Set(topics.map(({ name }) => name))
  return rule => {
    if (rule.resourceType !== 'TOPIC') return undefined
    if (isPattern(rule)) return topics.find(({ name }) => matchesResourceName(rule, name))?.name
    return names.has(rule.resourceName) ? rule.resourceName : undefined
  }
}

function isPattern({ patternType, resourceName }: AclRule): boolean {
  return patternType === 'PREFIXED' || resourceName === WILDCARD
}

export async function copyQuotas(pass: Pass): Promise<CopyResult[]> {
  const { link } = pass
  const { image } = pass.context
  if (!link.copiesQuotas) return []
  const quotas = await readQuotas(viaAnyBroker(pass.context.source(link))).catch(asObstacle)
  if (quotas === 'unsupported') return [copyResult('quota', '', 'skipped', 'the source has no API for quotas')]
  if (quotas === 'denied')
    return [copyResult('quota', '', 'denied', `${missingAcl('DescribeConfigs', 'the cluster')}; or use --no-quotas`)]
  const local = (): Entry[] =>
    [...image.quotas.all()].flatMap(({ entity, values }) =>
      Array.from(values, ([key, limit]) => quotaEntry(entity, key, limit))
    )
  const ownDigests = new Set(local().map(({ digest }) => digest))
  for (const digest of currentLink(pass).quotaDigests ?? []) ownDigests.delete(digest)
  const wanted: Entry[] = []
  const findings = [...quotas.values()].flatMap(({ entity: parts, limits }) =>
    Array.from(limits, ([name, limit]) => {
      const text = `${name}=${limit} for ${parts.map(part => `${part.entityType} ${part.entityName ?? '(default)'}`).join(', ')}`
      const entity = entityOf(parts)
      const key = QUOTA_KEYS.find(each => each === name)
      if (typeof entity === 'string' || key === undefined || !(limit > 0 && Number.isFinite(limit)))
        return copyResult('quota', '', 'skipped', `${text}: StreamBus has no such quota`)
      const entry = quotaEntry(entity, key, limit)
      if (!link.isStandby && ownDigests.has(entry.digest))
        return copyResult('quota', '', 'skipped', `${text}: this cluster sets it already`)
      wanted.push(entry)
      return copyResult('quota', '', 'copied', text)
    })
  )
  await reconcile(pass, 'quotaDigests', wanted, local)
  return findings
}

/**
 * Creates the wanted entries, and removes the mirror's earlier copies that are neither wanted nor `isKept`. A standby
 * also adopts existing entries, because after a reversal it has them all.
 */
function reconcile(
  pass: Pass,
  field: 'aclDigests' | 'quotaDigests',
  wanted: readonly Entry[],
  readLocal: () => readonly (Entry & { readonly isKept?: boolean })[]
): Promise<void> {
  return commit(pass, () => {
    const link = currentLink(pass)
    if (!(field === 'aclDigests' ? link.copiesAcls : link.copiesQuotas)) return []
    const local = new Map(readLocal().map(entry => [entry.digest, entry]))
    const earlierCopies = new Set(link[field])
    const copies = new Set<string>()
    const records: MetadataRecord[] = []
    for (const { digest, limit, record } of wanted) {
      const existing = local.get(digest)
      if (existing !== undefined && !earlierCopies.has(digest) && !link.isStandby) continue
      copies.add(digest)
      if (existing === undefined || existing.limit !== limit) records.push(record)
    }
    for (const digest of earlierCopies) {
      if (copies.has(digest)) continue
      const existing = local.get(digest)
      if (existing?.isKept === true) copies.add(digest)
      else if (existing !== undefined) records.push(existing.removal)
    }
    if (isDeepStrictEqual(copies, earlierCopies)) return records
    return [...records, { type: 'mirror-link', name: link.name, link: { ...link, [field]: [...copies] } }]
  })
}

/** The mirror with its latest digests. In a dry run, it may not exist yet. */
function currentLink({ context: { image }, link }: Pass): MirrorLink {
  return image.mirrors.links.get(link.name) ?? withInheritedCopies(image, link)
}

function aclEntry(rule: AclRule): Entry {
  return { digest: aclDigest(rule), record: { type: 'acl', rule }, removal: { type: 'acl-removed', rule } }
}

function quotaEntry(entity: QuotaEntity, key: QuotaKey, limit: number): Entry {
  const record = { type: 'quota', entity, key, limit } as const
  const digest = quotaDigest(entity, key)
  return { digest, limit, record, removal: { ...record, limit: null } }
}

function asObstacle(error: unknown): 'denied' | 'unsupported' {
  if (isDenied(error)) return 'denied'
  if (isUnsupported(error)) return 'unsupported'
  throw error
}
