// Reports what the audit log has written and lost to the metrics and the log.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { AuditProbe } from '../security/audit/audit-log.ts'
import type { Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

const SINK = 'file'

export interface AuditReports {
  readonly clock: Pick<Clock, 'wallMs'>
  readonly log: Log
  readonly repeated: RepeatedLines
}

export function bindAudit({ cells }: BrokerMetrics, { clock, log, repeated }: AuditReports): AuditProbe {
  const [last, dropped] = [cells.auditLastEvent.child(SINK), cells.auditDropped.child(SINK)]
  const [unsynced, failures] = [cells.auditQueueSize.child(SINK), cells.auditWriteErrors.child(SINK)]
  return {
    logged() {
      cells.auditEventsLogged.add(1)
      unsynced.add(1)
      last.set(clock.wallMs() / 1000)
    },
    synced: () => unsynced.set(0),
    dropped: () => dropped.add(1),
    failed(error) {
      failures.add(1)
      const message = 'cannot write the audit log: events are dropped until a write succeeds'
      repeated.remind('audit_failed', { log, level: 'error', message, fields: { event: 'audit_failed', err: error } })
    }
  }
}
