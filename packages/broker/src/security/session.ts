// The per-connection state that requests share.
import type { Authentication } from './sasl/authentication.ts'

/** What a client says it is (KIP-511). */
export interface ClientSoftware {
  readonly name: string
  readonly version: string
}

/** Whoever has not proved to be somebody. */
export const ANONYMOUS = 'User:ANONYMOUS'

/** One object per connection. */
export interface Session {
  /** Counts the connections of this broker's life. */
  readonly connectionId: number
  /** The name of the listener to which the client has connected. */
  readonly listener: string
  /** The client's address. */
  readonly host: string
  readonly port: number
  /** Whom the client has proved to be, in the form of Kafka's access rules: `User:alice`. */
  principal: string
  /** The broker of this cluster that it is; null and not there: a client. */
  readonly brokerId?: number | null
  /** ACLs do not apply. Only code inside the broker's process sets this. */
  readonly isUnrestricted?: boolean
  /** The SASL state, if the listener requires authentication. */
  authentication?: Authentication | null
  /** Null until its client has said so. */
  software: ClientSoftware | null
  /** Called, possibly twice, when no further request can come. Responses may still be pending. */
  onEnded?: (() => void) | null
  /** The address under which clients of this session's listener reach the broker. */
  readonly advertised: { readonly host: string; readonly port: number }
}
