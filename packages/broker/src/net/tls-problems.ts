// Explains why a TLS handshake failed, for the operator's log.
import { X509Certificate } from 'node:crypto'

/** The facts from which to guess why a client rejected the broker's certificate. */
export interface HandshakeDetails {
  /** The broker's certificate as PEM, if it is known. */
  readonly certificate: string | undefined
  /** The server name (SNI). It is null if the client sent none, as when it connects to an IP address. */
  readonly name: string | null
  /** The local address that the client connected to. */
  readonly address: string
  readonly nowMs: number
}

const REJECTED_MESSAGE = "the client rejected this broker's certificate"
const DISCONNECTED_MESSAGE =
  "the client disconnected after receiving this broker's certificate, without sending a request"

/** The message for a client that rejects the certificate with a TLS alert. */
function explainAlert(details: HandshakeDetails): string {
  return `${REJECTED_MESSAGE}: ${rejectionCause(details)}`
}

/** The message for a client that disconnects without an alert, as Node.js clients do. */
export function explainSilentClose(details: HandshakeDetails): string {
  return `${DISCONNECTED_MESSAGE}: most likely ${rejectionCause(details)}`
}

function rejectionCause({ certificate: pem, name, address, nowMs }: HandshakeDetails): string {
  const missingCaText = 'it lacks the CA that signed it (ssl.ca.location, ssl.truststore.location)'
  if (pem === undefined) return `${missingCaText}, or uses another host name, or the certificate has expired`
  const certificate = new X509Certificate(pem)
  const endMs = Date.parse(certificate.validTo)
  if (nowMs > endMs) return `it expired on ${certificate.validTo}`
  const names = (certificate.subjectAltName ?? 'no host name').replaceAll(/(DNS|IP Address):/g, '')
  if (name !== null && certificate.checkHost(name) === undefined) {
    return `it is for ${names}, and the client connects to ${name}`
  }
  if (name !== null || certificate.checkIP(address) !== undefined) return missingCaText
  // With NAT, the client may have used another address than the local one.
  return `${missingCaText}, or connects to ${address}, while the certificate is for ${names}`
}

/** Explanations by OpenSSL error code. */
const EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [/PEER_DID_NOT_RETURN_A_CERTIFICATE/, 'the client has no certificate, but ssl.client.auth is required'],
  [
    /WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH/,
    'the client does not use TLS: it needs security.protocol=SSL or SASL_SSL'
  ],
  [
    /UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION/,
    'the client supports none of the TLS versions in ssl.enabled.protocols'
  ],
  [/NO_SHARED_CIPHER|ALERT_HANDSHAKE_FAILURE/, 'client and broker have no cipher in common']
]

/** Whether the client failed to authenticate. Matches the messages of this file and of tls-acceptor.ts. */
export function isClientAuthFailure(problem: string): boolean {
  return /the client('s certificate is rejected| has no certificate)/.test(problem)
}

export function handshakeProblem({ code = '', message }: NodeJS.ErrnoException, details: HandshakeDetails): string {
  if (/ALERT_(UNKNOWN_CA|CERTIFICATE_UNKNOWN|CERTIFICATE_EXPIRED|(BAD|UNSUPPORTED)_CERTIFICATE)/.test(code)) {
    return explainAlert(details)
  }
  const match = EXPLANATIONS.find(([pattern]) => pattern.test(code))
  if (match !== undefined) return match[1]
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'the client disconnected during the TLS handshake'
  return `TLS failed: ${code || message}`
}
