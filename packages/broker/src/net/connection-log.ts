// Interface through which a listener reports opened, closed and rejected connections to the log.
import type { Session } from '../security/session.ts'
import type { ConnectionEnd } from './connection.ts'
import type { RejectReason } from './connection-probe.ts'

/** Logs the connections of a listener. Its methods must not throw. */
export interface ConnectionLog {
  opened(session: Session): void
  closed(session: Session, end: ConnectionEnd): void
  /** The connection was closed on accept, before any read. */
  rejected(host: string, reason: RejectReason): void
}
