// Reports SASL authentication, ACL decisions, TLS and quota throttling to the metrics and the log.
import type { BrokerMetrics, Counter } from '@streambus/metrics'
import type { MetadataImage } from '../../metadata/image.ts'
import type { TlsReporter } from '../../net/connection-reporter.ts'
import type { AccessReporter, AuthorizationResult } from '../../security/acl/session-access.ts'
import type { ClientReporter } from '../../security/client-reporter.ts'
import type { QuotaReporter } from '../../security/quota/quotas.ts'
import type { AuthenticationReporter } from '../../security/sasl/authentication.ts'
import type { AuditEvents } from '../audit/audit-events.ts'
import { clientText, type Log } from '../logs/log.ts'
import { type Logging, seriesByLabel, type Telemetry } from '../telemetry.ts'

/** The connection that is authenticating. */
export interface AuthenticatingClient {
  readonly listener: string
  readonly host: string
  readonly connectionId: number
  readonly client?: ClientReporter | null
  /** Whether there is a user of this name. */
  readonly isUser: (name: string) => boolean
}

/** Every broker reports the cluster-wide number of SCRAM users. */
export function bindScramUsers(metrics: BrokerMetrics, count: () => number): void {
  metrics.beforeRender(() => metrics.cells.scramUsers.set(count()))
}

/** Creates the callbacks that report the authentication of one connection of a SASL listener. */
export function bindAuthentication(
  { cells }: BrokerMetrics,
  { log, repeated, audit }: Logging & { readonly audit: AuditEvents | null },
  { listener, host, connectionId, client, isUser }: AuthenticatingClient
): AuthenticationReporter {
  const clientFields = { listener, client_host: host, connection_id: connectionId }
  const countAttempt = (
    mechanism: string,
    result: 'success' | 'failure',
    tookMs: number,
    isReauthentication: boolean
  ): void => {
    cells.authenticationAttempts.add(1)
    cells.saslAuthentications.child(listener, mechanism, result).add(1)
    cells.saslHandshakeDuration.child(mechanism).observe(tookMs / 1000)
    if (isReauthentication) cells.saslReauthentications.child(result).add(1)
  }
  return {
    succeeded(mechanism, user, { tookMs, isReauthentication }) {
      countAttempt(mechanism, 'success', tookMs, isReauthentication)
      if (!log.isEnabled('debug')) return
      log.debug('client authenticated', { event: 'authenticated', ...clientFields, mechanism, user: clientText(user) })
    },
    failed(mechanism, { reason, user, message }, { tookMs, isReauthentication }) {
      countAttempt(mechanism, 'failure', tookMs, isReauthentication)
      cells.authenticationFailures.add(1)
      cells.saslFailures.child(mechanism, reason).add(1)
      const userField = user === null ? {} : { user: clientText(user) }
      const fields = {
        event: 'authentication_failed',
        ...clientFields,
        mechanism,
        ...userField,
        reason: clientText(message)
      }
      const line = { log, level: 'warn', message: 'authentication failed', fields } as const
      repeated.remind(`authentication ${host} ${reason} ${clientText(user ?? '')}`, line)
      const userExists = user !== null && isUser(user)
      client?.authenticationFailed(userExists ? user : null, `${reason.replaceAll('_', ' ')} (${mechanism})`)
      audit?.authenticationFailed({
        listener,
        host,
        connectionId,
        mechanism,
        user,
        isUser: userExists,
        reason: message
      })
    },
    expired: () => cells.expiredConnections.add(1)
  }
}

type AuthorizationSinks = Logging & { readonly image: Pick<MetadataImage, 'acls'> }

/** A denial is logged once a minute for each combination of principal, host, operation and resource. */
export function bindAuthorization(
  metrics: BrokerMetrics,
  { log, repeated, image }: AuthorizationSinks
): AccessReporter {
  const { cells } = metrics
  metrics.beforeRender(() => cells.acls.set(image.acls.size))
  const counters = new WeakMap<AuthorizationResult, Counter>()
  const counterOf = (authorization: AuthorizationResult): Counter => {
    const { operation, type, decision } = authorization
    const labels = [operation.toLowerCase(), type.toLowerCase(), decision.isAllowed ? 'allowed' : 'denied'] as const
    const counter = cells.authorizationDecisions.child(...labels)
    counters.set(authorization, counter)
    return counter
  }
  return {
    decided(authorization) {
      cells.authorizationChecks.add(1)
      ;(counters.get(authorization) ?? counterOf(authorization)).add(1)
      if (authorization.decision.isAllowed) return
      cells.authorizationDenials.add(1)
      const { session, operation, type, name, decision } = authorization
      const { principal, host } = session
      session.client?.denied(operation, type, name)
      const fields = {
        event: 'access_denied',
        principal: clientText(principal),
        host,
        operation,
        resource_type: type,
        resource: clientText(name),
        reason: decision.reason
      }
      const key = `access_denied ${fields.principal} ${host} ${operation} ${type} ${fields.resource}`
      repeated.remind(key, { log, level: 'warn', message: 'authorization denied', fields })
    }
  }
}

/** Creates the callbacks that report the TLS events of one listener. */
export function bindTls({ cells }: BrokerMetrics, log: Log, listener: string): TlsReporter {
  const results = seriesByLabel(['success', 'failure'], result => cells.tlsHandshakes.child(listener, result))
  const duration = cells.tlsHandshakeDuration.child(listener)
  const reloads = seriesByLabel(['success', 'failure'], result => cells.tlsReloads.child(result))
  return {
    ended(result, tookMs) {
      results[result].add(1)
      duration.observe(tookMs / 1000)
    },
    connections: (protocol, cipher, change) => cells.tlsConnections.child(protocol, cipher).add(change),
    certificates(expiries) {
      for (const [role, atMs] of Object.entries(expiries)) {
        if (atMs !== null) cells.tlsCertificateExpiry.child(listener, role).set(atMs / 1000)
      }
    },
    reloaded() {
      reloads.success.add(1)
      log.info('new certificates are in use', { event: 'tls_reloaded', listener })
    },
    reloadFailed(reason) {
      reloads.failure.add(1)
      const fields = { event: 'tls_reload_failed', listener, reason }
      log.error('new certificates cannot be used: the listener keeps the previous ones', fields)
    }
  }
}

const QUOTA_TYPES = ['produce', 'fetch', 'request', 'controller'] as const

export function bindQuotas(metrics: BrokerMetrics, image: Pick<MetadataImage, 'quotas'>): QuotaReporter {
  const { cells } = metrics
  const throttleTimes = seriesByLabel(QUOTA_TYPES, name => cells.quotaThrottle.child(name))
  const throttleCounts = seriesByLabel(QUOTA_TYPES, name => cells.quotaThrottled.child(name))
  metrics.beforeRender(() => cells.quotas.set(image.quotas.size))
  return {
    throttled(quota, durationMs) {
      throttleTimes[quota].observe(durationMs / 1000)
      throttleCounts[quota].add(1)
    }
  }
}

/** Reports authorization decisions to the metrics, the log and the audit log. */
export function accessReporter({
  metrics,
  audit,
  ...sinks
}: AuthorizationSinks & { readonly metrics: BrokerMetrics; readonly audit: AccessReporter | null }): AccessReporter {
  const reporter = bindAuthorization(metrics, sinks)
  if (audit === null) return reporter
  return {
    decided(authorization) {
      reporter.decided(authorization)
      audit.decided(authorization)
    }
  }
}

export function jwksFailureLines({ log, repeated }: Telemetry, listener: string): (error: Error) => void {
  return ({ message: reason }) => {
    const message = 'the JWKS cannot be loaded: tokens are verified with the previous keys, if there are any'
    const fields = { event: 'jwks_refresh_failed', listener, reason }
    repeated.remind(`jwks ${listener}`, { log, level: 'warn', message, fields })
  }
}
