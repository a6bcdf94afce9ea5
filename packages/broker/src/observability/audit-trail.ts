// Keeps the audit log of a running broker, if its settings ask for one.
import type { Clock, Disk } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { isShownSetting } from '../config/describe.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { RequestProbe } from '../pipeline/request-probe.ts'
import { AuditLog } from '../security/audit/audit-log.ts'
import { AuditEvents } from './audit-events.ts'
import { bindAudit } from './bind-audit.ts'
import type { Log } from './log.ts'
import { bothProbes } from './notable-requests.ts'
import type { RepeatedLines } from './repeated-lines.ts'

export interface AuditTrailOptions {
  readonly values: ConfigValues
  readonly disk: Disk
  readonly clock: Clock
  readonly metrics: BrokerMetrics
  readonly log: Log
  readonly repeated: RepeatedLines
}

/** Exists before its file is open: whoever reports to it is made before the broker starts. */
export class AuditTrail {
  readonly events: AuditEvents | null
  readonly #options: AuditTrailOptions
  #file: AuditLog | null = null

  constructor(options: AuditTrailOptions) {
    this.#options = options
    const { values, clock, metrics } = options
    const withAllowed = values['audit.log.allowed']
    const write = (event: string, outcome: string, fields: object): void => {
      metrics.cells.auditEvents.child(event, outcome).add(1)
      this.#file?.write(event, { outcome, ...fields })
    }
    this.events =
      values['audit.log.path'] === '' ? null : new AuditEvents({ write, clock, withAllowed, isShown: isShownSetting })
  }

  /** `probe`, which hears of every request, together with the audit log. */
  watching(probe: RequestProbe, ...known: Parameters<AuditEvents['requests']>): RequestProbe {
    return this.events === null ? probe : bothProbes(probe, this.events.requests(...known))
  }

  /** Throws DiskError: a broker that should keep an audit log does not start without. */
  start(): void {
    if (this.events === null) return
    const { values, disk, clock, metrics, log, repeated } = this.#options
    this.#file = new AuditLog({
      path: values['audit.log.path'],
      disk,
      clock,
      bytesMax: values['audit.log.max.bytes'],
      filesMax: values['audit.log.files.max'],
      probe: bindAudit(metrics, { clock, log: log.named('audit'), repeated })
    })
  }

  stop(): void {
    this.events?.stop()
    this.#file?.close()
    this.#file = null
  }
}
