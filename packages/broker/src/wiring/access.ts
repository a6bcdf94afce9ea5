// Creates the authorizer of a running broker, if its settings ask for one.
import type { BrokerMetrics } from '@streambus/metrics'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import { superUsersOf } from '../config/settings/access.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { type AuthorizationReports, bindAuthorization } from '../observability/bind-authorization.ts'
import type { Access } from '../security/access.ts'
import { Authorizer } from '../security/acl/authorizer.ts'
import type { RuleSet } from '../security/acl/rule-set.ts'
import { type AccessProbe, accessBy } from '../security/acl/session-access.ts'
import type { Session } from '../security/session.ts'
import { accessGaps } from '../startup/access-gaps.ts'

export interface AccessOptions extends AuthorizationReports {
  readonly config: Config
  readonly image: MetadataImage
  readonly metrics: BrokerMetrics
  /** Hears of every decision as well. */
  readonly audit: AccessProbe | null
}

/** Null: none is on. */
export function authorizerOf(values: ConfigValues, rules: RuleSet): Authorizer | null {
  if (values['authorizer.class.name'] === '') return null
  return new Authorizer({
    rules,
    superUsers: superUsersOf(values['super.users']),
    allowsUnruled: values['allow.everyone.if.no.acl.found']
  })
}

/** What clients may do; null: everybody may do everything. */
export function createAccess(options: AccessOptions): ((session: Session) => Access) | null {
  const { config, image, log } = options
  for (const gap of accessGaps(config, image)) log.warn(gap, { event: 'access_open' })
  const authorizer = authorizerOf(config.values, image.acls)
  return authorizer === null ? null : accessBy(authorizer, accessProbe(options))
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
