// Shows who has authenticated and who has failed, as metrics and log lines.
import type { BrokerMetrics } from '@streambus/metrics'
import type { AuthenticationProbe } from '../security/sasl/authentication.ts'
import type { AuditEvents } from './audit-events.ts'
import { clientText, type Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

export interface AuthenticationReports {
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
}

/** The connection that is authenticating. */
export interface Visitor {
  readonly listener: string
  readonly host: string
  readonly connectionId: number
  /** Whether there is a user of this name. */
  readonly isUser: (name: string) => boolean
}

/** Every broker reports the cluster-wide number of SCRAM users. */
export function bindScramUsers(metrics: BrokerMetrics, count: () => number): void {
  metrics.beforeRender(() => metrics.cells.scramUsers.set(count()))
}

/** Creates the probe for one connection of a SASL listener. */
export function bindAuthentication(
  { cells }: BrokerMetrics,
  { log, repeated, audit }: AuthenticationReports,
  { listener, host, connectionId, isUser }: Visitor
): AuthenticationProbe {
  const who = { listener, client_host: host, connection_id: connectionId }
  const count = (mechanism: string, result: 'success' | 'failure', tookMs: number, isAgain: boolean): void => {
    cells.authenticationAttempts.add(1)
    cells.saslAuthentications.child(listener, mechanism, result).add(1)
    cells.saslHandshakeDuration.child(mechanism).observe(tookMs / 1000)
    if (isAgain) cells.saslReauthentications.child(result).add(1)
  }
  return {
    succeeded(mechanism, user, { tookMs, isAgain }) {
      count(mechanism, 'success', tookMs, isAgain)
      if (!log.isEnabled('debug')) return
      log.debug('client authenticated', { event: 'authenticated', ...who, mechanism, user: clientText(user) })
    },
    failed(mechanism, { reason, user, message }, { tookMs, isAgain }) {
      count(mechanism, 'failure', tookMs, isAgain)
      cells.authenticationFailures.add(1)
      cells.saslFailures.child(mechanism, reason).add(1)
      const named = user === null ? {} : { user: clientText(user) }
      const fields = { event: 'authentication_failed', ...who, mechanism, ...named, reason: clientText(message) }
      const line = { log, level: 'warn', message: 'authentication failed', fields } as const
      repeated.remind(`authentication ${host} ${reason} ${user ?? ''}`, line)
      const isKnown = user !== null && isUser(user)
      audit?.authenticationFailed({ listener, host, connectionId, mechanism, user, isUser: isKnown, reason: message })
    },
    expired: () => cells.expiredConnections.add(1)
  }
}
