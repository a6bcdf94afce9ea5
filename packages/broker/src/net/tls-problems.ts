// Explains why a TLS handshake failed, for the operator's log.
import { X509Certificate } from 'node:crypto'

/** What is known when a client does not like the certificate that it was shown. */
export interface Shown {
  /** PEM; undefined: it was in a PKCS12 file, and nothing is known of it. */
  readonly certificate: string | undefined
  /** What the client calls this broker; null: it has not said so, as those that connect to an address do. */
  readonly name: string | null
  /** That the client has reached. */
  readonly address: string
  readonly nowMs: number
}

const REFUSED = "the client rejected this broker's certificate"
const LEFT = "the client disconnected after receiving this broker's certificate, without sending a request"

/** For clients that say that they refuse the certificate, in whatever words. */
function refusal(shown: Shown): string {
  return `${REFUSED}: ${whyDistrusted(shown)}`
}

/** Clients in Node.js leave without a word. */
export function silentRefusal(shown: Shown): string {
  return `${LEFT}: most likely ${whyDistrusted(shown)}`
}

function whyDistrusted({ certificate: pem, name, address, nowMs }: Shown): string {
  const needsAuthority = 'it lacks the CA that signed it (ssl.ca.location, ssl.truststore.location)'
  if (pem === undefined) return `${needsAuthority}, or uses another host name, or the certificate has expired`
  const certificate = new X509Certificate(pem)
  const endMs = Date.parse(certificate.validTo)
  if (nowMs > endMs) return `it expired on ${certificate.validTo}`
  const names = (certificate.subjectAltName ?? 'no host name').replaceAll(/(DNS|IP Address):/g, '')
  if (name !== null && certificate.checkHost(name) === undefined) {
    return `it is for ${names}, and the client connects to ${name}`
  }
  if (name !== null || certificate.checkIP(address) !== undefined) return needsAuthority
  // Between them there may be a router that replaces addresses.
  return `${needsAuthority}, or connects to ${address}, while the certificate is for ${names}`
}

/** By the name of OpenSSL's error. */
const PROBLEMS: readonly (readonly [RegExp, string])[] = [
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
export function isAboutClient(problem: string): boolean {
  return /the client('s certificate is rejected| has no certificate)/.test(problem)
}

export function handshakeProblem({ code = '', message }: NodeJS.ErrnoException, shown: Shown): string {
  if (/ALERT_(UNKNOWN_CA|CERTIFICATE_UNKNOWN|CERTIFICATE_EXPIRED|(BAD|UNSUPPORTED)_CERTIFICATE)/.test(code)) {
    return refusal(shown)
  }
  const known = PROBLEMS.find(([pattern]) => pattern.test(code))
  if (known !== undefined) return known[1]
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'the client disconnected during the TLS handshake'
  return `TLS failed: ${code || message}`
}
