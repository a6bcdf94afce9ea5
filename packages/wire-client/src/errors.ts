// The errors of the wire client, with messages that say how to fix a failed connection.
import { type Address, formatAddress } from './address.ts'

/** The kind of a connection failure. Only those in RETRIABLE_FAILURES are retriable. */
export type WireFailure =
  | 'refused'
  | 'unreachable'
  | 'connect-timeout'
  | 'closed'
  | 'request-timeout'
  | 'overloaded'
  | 'unresolved'
  | 'http-peer'
  | 'tls-peer'
  | 'not-kafka'
  | 'unsupported'
  | 'advertised-unreachable'
  | 'tls'
  | 'authentication'

const RETRIABLE_FAILURES: ReadonlySet<WireFailure> = new Set([
  'refused',
  'unreachable',
  'connect-timeout',
  'closed',
  'request-timeout',
  'overloaded'
])

const CONNECT_FAILURES: ReadonlySet<WireFailure> = new Set(['refused', 'unreachable', 'connect-timeout', 'unresolved'])

/** A connection failure, as opposed to an error response. The message includes a remedy. */
export class WireError extends Error {
  override readonly name = 'WireError'
  readonly failure: WireFailure
  readonly address: Address

  constructor(failure: WireFailure, address: Address, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.failure = failure
    this.address = address
  }

  /** Whether the same request may succeed later, on a new connection. */
  get retriable(): boolean {
    return RETRIABLE_FAILURES.has(this.failure)
  }

  /** Whether the failure occurred while connecting, so that no connection was established. */
  get isContact(): boolean {
    return CONNECT_FAILURES.has(this.failure)
  }
}

/** Converts an error of `connect(2)` or the resolver into a WireError with a remedy. */
export function connectError(address: Address, error: NodeJS.ErrnoException): WireError {
  const addressText = formatAddress(address)
  const { code, message } = error
  const fail = (failure: WireFailure, text: string): WireError => new WireError(failure, address, text, error)
  if (code === 'ECONNREFUSED') {
    const remedy = 'start one with `streambus start`, or set --bootstrap HOST:PORT'
    return fail('refused', `no broker listens on ${addressText} (connection refused); ${remedy}`)
  }
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') {
    const remedy = 'check the spelling and the DNS'
    return fail('unresolved', `the host name ${address.host} cannot be resolved (${code}); ${remedy}`)
  }
  return fail('unreachable', `${addressText} cannot be reached (${code ?? message}); check address, route and firewall`)
}

/** The SYN got no reply: a firewall drops it, the host is down, or the backlog is full. */
export function connectTimeoutError(address: Address, timeoutMs: number): WireError {
  const problem = `did not accept a connection within ${timeoutMs} ms; check address, route and firewall`
  return new WireError('connect-timeout', address, `${formatAddress(address)} ${problem}`)
}

export function requestTimeoutError(address: Address, api: string, timeoutMs: number): WireError {
  const problem = `the broker at ${formatAddress(address)} did not respond to ${api} within ${timeoutMs} ms`
  return new WireError('request-timeout', address, `${problem}; it may be overloaded, paused, or not a Kafka broker`)
}

/** Node's HTTP server responds to a Kafka frame with `HTTP/1.1 400 Bad Request`. */
export function httpPeerError(address: Address): WireError {
  const problem = 'is an HTTP port, possibly the admin port; use the Kafka port (default: 9092)'
  return new WireError('http-peer', address, `${formatAddress(address)} ${problem}`)
}

/** A TLS server responds to a Kafka frame with an alert record. */
export function tlsPeerError(address: Address): WireError {
  const problem = 'requires TLS: pass --command-config FILE, or -X security.protocol=SSL -X ssl.ca.location=ca.pem'
  return new WireError('tls-peer', address, `${formatAddress(address)} ${problem}`)
}

/** SASL authentication failed. */
export function loginError(address: Address, reason: string): WireError {
  return new WireError('authentication', address, `authentication failed at ${formatAddress(address)}: ${reason}`)
}

const UNTRUSTED_CA_CODES = /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_UNTRUSTED/

/** Describes a TLS handshake failure, with a remedy. */
export function tlsError(address: Address, error: NodeJS.ErrnoException): WireError {
  const { code = '', message } = error
  const fail = (reason: string): WireError =>
    new WireError('tls', address, `TLS handshake with ${formatAddress(address)} failed: ${reason}`, error)
  if (UNTRUSTED_CA_CODES.test(code)) {
    return fail('its certificate is signed by an untrusted CA: set ssl.ca.location')
  }
  if (code === 'CERT_HAS_EXPIRED') return fail("its certificate has expired: the broker's operator must renew it")
  if (code === 'CERT_NOT_YET_VALID') return fail('its certificate is not valid yet: check for clock skew')
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const { cert } = error as { readonly cert?: { readonly subjectaltname?: string } }
    return fail(`its certificate is for other names (${cert?.subjectaltname ?? 'none'}): connect with one of them`)
  }
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH/.test(code)) {
    return fail('the port does not use TLS: use another port, or set security.protocol=PLAINTEXT')
  }
  if (/CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE/.test(code)) {
    return fail('it requires a client certificate: set ssl.certificate.location and ssl.key.location')
  }
  if (code === 'ECONNRESET')
    return fail('it closed the connection; if the port does not use TLS, set security.protocol=PLAINTEXT')
  return fail(code || message)
}

/** The peer closed the connection on ApiVersions, as brokers before 0.10 and many TLS or non-Kafka servers do. */
export function closedEarlyError(address: Address, cause?: unknown): WireError {
  return new WireError(
    'not-kafka',
    address,
    `${formatAddress(address)} closed the connection without responding to ApiVersions: a TLS listener requires --command-config FILE or -X security.protocol=SSL; otherwise this may not be the Kafka port (default: 9092)`,
    cause
  )
}

/** The response violates the protocol, so the connection is unusable. */
export function notKafkaError(address: Address, reason: string, cause?: unknown): WireError {
  const problem = `does not speak the Kafka protocol as expected: ${reason}`
  return new WireError('not-kafka', address, `${formatAddress(address)} ${problem}`, cause)
}

/** The broker at `via` is reachable, but the address that it advertises is not. */
export function advertisedError(via: Address, error: WireError): WireError {
  const from = formatAddress(via)
  const to = formatAddress(error.address)
  return new WireError(
    'advertised-unreachable',
    error.address,
    `the broker at ${from} advertises ${to}, which cannot be reached from here (${error.failure}): if that broker is running, fix advertised.listeners on the broker`,
    error
  )
}

/** The fields of a Kafka error code's definition that BrokerError needs. */
export interface ErrorEntry {
  readonly code: number
  readonly name: string
  readonly retriable: boolean
  readonly message: string
}

/** An error code in a broker's response. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError'
  readonly code: number
  /** Kafka's name, such as UNKNOWN_TOPIC_OR_PARTITION. */
  readonly errorName: string
  readonly retriable: boolean

  /** `subject` names the affected resource. `detail` is the broker's error message, if any. */
  constructor(entry: ErrorEntry, subject: string, detail?: string | null) {
    // Kafka sometimes sends an empty message.
    const text = detail || entry.message
    // Many broker messages already start with their subject.
    super(`${text.startsWith(`${subject} `) ? text : `${subject}: ${text}`} (${entry.name})`)
    this.code = entry.code
    this.errorName = entry.name
    this.retriable = entry.retriable
  }
}

/** Whether a retry may succeed: by the protocol's error table for responses, and by kind for connections. */
export function isRetriable(error: unknown): boolean {
  return (error instanceof WireError || error instanceof BrokerError) && error.retriable
}
