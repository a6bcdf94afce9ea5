// The per-connection state that requests share.
import type { ClientReporter } from './client-reporter.ts'
import type { Authentication } from './sasl/authentication.ts'

/** The software name and version that a client reports in ApiVersions (KIP-511). */
export interface ClientSoftware {
  readonly name: string
  readonly version: string
}

/** The principal of an unauthenticated client. */
export const ANONYMOUS = 'User:ANONYMOUS'

/** The state of one client connection. */
export interface Session {
  /** Unique among the connections since the broker started. */
  readonly connectionId: number
  /** The name of the listener to which the client has connected. */
  readonly listener: string
  /** The client's address. */
  readonly host: string
  readonly port: number
  /** The authenticated principal, as ACLs name it: `User:alice`. */
  principal: string
  /** The peer's node id if it is a broker of this cluster. Null or absent for a client. */
  readonly brokerId?: number | null
  /** ACLs do not apply. Only code inside the broker's process sets this. */
  readonly isUnrestricted?: boolean
  /** The SASL state, if the listener requires authentication. */
  authentication?: Authentication | null
  /** The client's software, or null until the client reports it in ApiVersions. */
  software: ClientSoftware | null
  /** Null or absent for the brokers' own connections, and if client accounting is disabled. */
  client?: ClientReporter | null
  /** Called, possibly twice, when no further request can come. Responses may still be pending. See `whenEnded`. */
  onEnded?: (() => void) | null
  /** The address under which clients of this session's listener reach the broker. */
  readonly advertised: { readonly host: string; readonly port: number }
}

/** Adds `listener` to the session's `onEnded`, which several handlers may use. */
export function whenEnded(session: Session, listener: () => void): void {
  const { onEnded } = session
  session.onEnded = () => {
    onEnded?.()
    listener()
  }
}

/** The prefix that Node gives the address of an IPv4 client on a dual-stack listener. */
const MAPPED_IPV4 = /^::ffff:(?=[\d.]+$)/i

/**
 * Formats a group member's address as Kafka stores and reports it, like Java's InetAddress: with a leading slash, at
 * which tools split, and without the IPv4-mapped prefix. Unlike in Java, IPv6 keeps its short form.
 */
export function memberHost(clientHost: string): string {
  return `/${clientHost.replace(MAPPED_IPV4, '')}`
}
