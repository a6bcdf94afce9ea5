// Connects audit events to the audit log, if one is configured.
import type { Disk } from '@streambus/base'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import type { BrokerMetrics } from '@streambus/metrics'
import { isLoggableSetting } from '../../config/describe.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { RequestReporter } from '../../net/pipeline/request-reporter.ts'
import { AuditLog, type AuditReporter } from '../../security/audit/audit-log.ts'
import type { Telemetry } from '../telemetry.ts'
import { combineReporters } from '../watch-requests.ts'
import { AuditEvents } from './audit-events.ts'

export interface AuditTrailOptions extends Telemetry {
  readonly tasks: PeriodicTasks
  readonly values: ConfigValues
  readonly disk: Disk
}

/** Opens the audit log only in `start`, because the subsystems that report to it need this object before startup. */
export class AuditTrail {
  readonly events: AuditEvents | null
  readonly #options: AuditTrailOptions
  #file: AuditLog | null = null

  constructor(options: AuditTrailOptions) {
    this.#options = options
    const { values, clock, tasks, metrics } = options
    const withAllowed = values['audit.log.allowed']
    const write = (event: string, outcome: string, fields: object): void => {
      metrics.cells.auditEvents.child(event, outcome).add(1)
      this.#file?.write(event, { outcome, ...fields })
    }
    this.events =
      values['audit.log.path'] === ''
        ? null
        : new AuditEvents({ write, clock, tasks, withAllowed, isShown: isLoggableSetting })
  }

  /** Adds the audit log's request hooks to `reporter`, if an audit log is configured. */
  withRequestAudit(reporter: RequestReporter, ...auditArgs: Parameters<AuditEvents['requests']>): RequestReporter {
    return this.events === null ? reporter : combineReporters(reporter, this.events.requests(...auditArgs))
  }

  /** Throws DiskError: a broker does not start without its configured audit log. */
  start(): void {
    if (this.events === null) return
    const { values, disk, clock, metrics, log, repeated } = this.#options
    this.#file = new AuditLog({
      path: values['audit.log.path'],
      disk,
      clock,
      bytesMax: values['audit.log.max.bytes'],
      filesMax: values['audit.log.files.max'],
      reporter: bindAudit(metrics, { clock, log: log.named('audit'), repeated })
    })
  }

  stop(): void {
    this.events?.stop()
    this.#file?.close()
    this.#file = null
  }
}

const SINK = 'file'

export function bindAudit(
  { cells }: BrokerMetrics,
  { clock, log, repeated }: Omit<Telemetry, 'metrics'>
): AuditReporter {
  const lastEventTime = cells.auditLastEvent.child(SINK)
  const droppedEvents = cells.auditDropped.child(SINK)
  const unsyncedEvents = cells.auditQueueSize.child(SINK)
  const failures = cells.auditWriteErrors.child(SINK)
  return {
    logged() {
      cells.auditEventsLogged.add(1)
      unsyncedEvents.add(1)
      lastEventTime.set(clock.wallMs() / 1000)
    },
    synced: () => unsyncedEvents.set(0),
    dropped: () => droppedEvents.add(1),
    failed(error) {
      failures.add(1)
      const message = 'cannot write the audit log: events are dropped until a write succeeds'
      repeated.remind('audit_failed', { log, level: 'error', message, fields: { event: 'audit_failed', err: error } })
    }
  }
}
