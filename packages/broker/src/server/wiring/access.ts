// Creates the authorizer, if one is configured.
import type { BrokerMetrics } from '@streambus/metrics'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import { superUsersOf } from '../../config/settings/access.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { type AuthorizationReports, bindAuthorization } from '../../observability/metrics/security.ts'
import { type Access, OPEN_ACCESS } from '../../security/access.ts'
import { Authorizer } from '../../security/acl/authorizer.ts'
import type { RuleSet } from '../../security/acl/rule-set.ts'
import { type AccessProbe, accessBy } from '../../security/acl/session-access.ts'
import type { Session } from '../../security/session.ts'
import { accessGaps } from '../startup/access-gaps.ts'

export interface AccessOptions extends AuthorizationReports {
  readonly config: Config
  readonly image: MetadataImage
  readonly metrics: BrokerMetrics
  /** Also receives every authorization decision. */
  readonly audit: AccessProbe | null
}

/** Null: no authorizer is configured. */
export function authorizerOf(values: ConfigValues, rules: RuleSet): Authorizer | null {
  if (values['authorizer.class.name'] === '') return null
  return new Authorizer({
    rules,
    superUsers: superUsersOf(values['super.users']),
    allowsUnruled: values['allow.everyone.if.no.acl.found']
  })
}

/** Returns the authorization of each session; null: all requests are allowed. */
export function createAccess(options: AccessOptions): ((session: Session) => Access) | null {
  const { config, image, log } = options
  for (const gap of accessGaps(config, image)) log.warn(gap, { event: 'access_open' })
  const authorizer = authorizerOf(config.values, image.acls)
  if (authorizer === null) return null
  const accessOf = accessBy(authorizer, accessProbe(options))
  return session => (session.isUnrestricted === true ? OPEN_ACCESS : accessOf(session))
}

/** Reports decisions to the metrics, the log and the audit log. */
export function accessProbe({ metrics, audit, ...reports }: Omit<AccessOptions, 'config'>): AccessProbe {
  const probe = bindAuthorization(metrics, reports)
  if (audit === null) return probe
  return {
    decided(judgement) {
      probe.decided(judgement)
      audit.decided(judgement)
    }
  }
}
