// Says which ACLs and quotas are copies that a mirror has created.
import { aclDigest, type MirrorInventory, type QuotaLimits, quotaDigest } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'

type Mirrors = MirrorInventory['mirrors']

export interface Copies {
  hasAcl(rule: AclRule): boolean
  hasQuota(entity: QuotaLimits['entity'], key: string): boolean
}

export function copiesOf(mirrors: Mirrors): Copies {
  const acls = new Set(mirrors.flatMap(({ aclDigests }) => aclDigests))
  const quotas = new Set(mirrors.flatMap(({ quotaDigests }) => quotaDigests))
  return {
    hasAcl: rule => acls.has(aclDigest(rule)),
    hasQuota(entity, key) {
      const names = new Map(entity.map(({ entityType, entityName }) => [entityType, entityName]))
      return quotas.has(quotaDigest({ user: names.get('user'), clientId: names.get('client-id') }, key))
    }
  }
}

/** The copies that still change when the source's originals do. */
export function followedCopiesOf(mirrors: Mirrors): Copies {
  const copying = mirrors.filter(({ isPromoted }) => !isPromoted)
  return copiesOf(
    copying.map(mirror => ({
      ...mirror,
      aclDigests: mirror.definition.copiesAcls ? mirror.aclDigests : [],
      quotaDigests: mirror.definition.copiesQuotas ? mirror.quotaDigests : []
    }))
  )
}
