// Reports decisions about rights to the metrics and the log.
import type { BrokerMetrics, Counter } from '@streambus/metrics'
import type { MetadataImage } from '../metadata/image.ts'
import type { AccessProbe, Judgement } from '../security/acl/session-access.ts'
import { clientText, type Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

export interface AuthorizationReports {
  readonly log: Log
  readonly repeated: RepeatedLines
  readonly image: Pick<MetadataImage, 'acls'>
}

/** A denial is logged once a minute for each combination of principal, host, operation and resource. */
export function bindAuthorization(metrics: BrokerMetrics, { log, repeated, image }: AuthorizationReports): AccessProbe {
  const { cells } = metrics
  metrics.beforeRender(() => cells.acls.set(image.acls.size))
  const counters = new WeakMap<Judgement, Counter>()
  const counterOf = (judgement: Judgement): Counter => {
    const { operation, type, decision } = judgement
    const words = [operation.toLowerCase(), type.toLowerCase(), decision.isAllowed ? 'allowed' : 'denied'] as const
    const counter = cells.authorizationDecisions.child(...words)
    counters.set(judgement, counter)
    return counter
  }
  return {
    decided(judgement) {
      cells.authorizationChecks.add(1)
      ;(counters.get(judgement) ?? counterOf(judgement)).add(1)
      if (judgement.decision.isAllowed) return
      cells.authorizationDenials.add(1)
      const { session, operation, type, name, decision } = judgement
      const { principal, host } = session
      const fields = {
        event: 'access_denied',
        principal: clientText(principal),
        host,
        operation,
        resource_type: type,
        resource: clientText(name),
        reason: decision.reason
      }
      const key = `access_denied ${principal} ${host} ${operation} ${type} ${name}`
      repeated.remind(key, { log, level: 'warn', message: 'authorization denied', fields })
    }
  }
}
