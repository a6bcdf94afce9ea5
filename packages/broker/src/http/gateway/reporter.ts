// Reports the HTTP gateway's requests and denials to the metrics, the log and the audit log.
import type { GatewayReporter } from '@streambus/gateway'
import type { Counter } from '@streambus/metrics'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import { clientText } from '../../observability/logs/log.ts'
import type { Telemetry } from '../../observability/telemetry.ts'
import { LISTENER } from './callers.ts'

export interface ReporterOptions extends Telemetry {
  readonly audit: AuditEvents | null
}

export function gatewayReporter({ metrics: { cells }, log, repeated, audit }: ReporterOptions): GatewayReporter {
  const records = { in: cells.gatewayRecords.child('in'), out: cells.gatewayRecords.child('out') }
  /** Finding a series by its labels takes about 4 % of a POST. */
  let last: { method: string; route: string; status: number; counter: Counter } | null = null
  return {
    responded(method, route, status, durationMs) {
      if (last?.method !== method || last.route !== route || last.status !== status)
        last = { method, route, status, counter: cells.gatewayRequests.child(method, route, String(status)) }
      last.counter.add(1)
      if (method === 'POST') cells.gatewayPostDuration.observe(durationMs / 1000)
    },
    transferred: (direction, recordCount) => records[direction].add(recordCount),
    denied({ socket }, mechanism, reason) {
      const host = String(socket.remoteAddress)
      const fields = { event: 'http_denied', client_host: host, mechanism, reason: clientText(reason) }
      const line = { log, level: 'warn', message: 'HTTP gateway: a request was denied', fields } as const
      repeated.remind(`http-denied ${host} ${mechanism}`, line)
      const client = { listener: LISTENER, host, connectionId: 0, user: null, isUser: false }
      audit?.authenticationFailed({ ...client, mechanism, reason })
    },
    readersChanged: count => cells.gatewayReaders.set(count),
    slowReaderDisconnected: () => cells.gatewaySlowReaders.add(1),
    failed(error) {
      const fields = { event: 'http_failed', err: error as Error }
      repeated.write('http-failed', { log, level: 'error', message: 'HTTP gateway: a request failed', fields })
    }
  }
}
