// Writes log lines about client connections that were opened, closed or rejected.
import { CLOSED_BY_PEER, type ConnectionEnd } from '../net/connection.ts'
import type { ConnectionLog } from '../net/connection-log.ts'
import type { Session } from '../security/session.ts'
import { clientText, type Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

/** Logs the connections that the broker closes or rejects and, at debug level, all others. */
export function bindConnectionLines(listener: string, log: Log, repeated: RepeatedLines): ConnectionLog {
  return {
    opened({ connectionId, host, port }) {
      if (!log.isEnabled('debug')) return
      const fields = { event: 'client_connected', listener, connection_id: connectionId, client_host: host }
      log.debug('client connected', { ...fields, client_port: port })
    },
    closed(session, end) {
      // Disconnects by the client are routine.
      if (end.detail === CLOSED_BY_PEER) {
        if (log.isEnabled('debug'))
          log.debug('client disconnected', { event: 'client_disconnected', ...whoOf(session, end) })
        return
      }
      const fields = { event: 'connection_closed', ...whoOf(session, end), ...requestFields(session, end), listener }
      const line = { log, level: 'info', message: 'connection closed by the broker', fields } as const
      // A client whose TLS handshake fails keeps reconnecting.
      if (end.reason === 'tls') repeated.remind(`close-tls ${session.host} ${end.detail}`, line)
      else repeated.write('close', line)
    },
    rejected(host, reason) {
      const fields = { event: 'connection_refused', listener, client_host: host, reason }
      repeated.write('refuse', {
        log,
        level: 'warn',
        message: 'connection rejected: a connection limit was reached',
        fields
      })
    }
  }
}

function whoOf({ connectionId, host, software }: Session, { detail }: ConnectionEnd) {
  const who = { connection_id: connectionId, client_host: host, reason: detail }
  if (software === null) return who
  const { name, version } = software
  return { ...who, client_software: clientText(`${name} ${version}`) }
}

function requestFields({ connectionId }: Session, { request }: ConnectionEnd) {
  if (request === null) return {}
  const { api, correlationId, clientId } = request
  return { request_id: `${connectionId}-${correlationId}`, api, client_id: clientText(clientId) }
}
