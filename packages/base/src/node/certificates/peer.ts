// Issues and renews the certificate with which a broker authenticates to the other brokers.
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { type KeyAndCertificate, makeCertificate } from './make-certificate.ts'

export interface PeerCertificateOptions {
  /** The cluster CA, as created by `streambus start --secure`. */
  readonly authority: KeyAndCertificate
  readonly brokerId: number
  /** The DNS names and IP addresses at which other brokers reach this one. */
  readonly hosts: readonly string[]
  readonly nowMs: number
}

const DAY_MS = 86_400_000
/** The validity is short because renewal is automatic. */
const VALIDITY_DAYS = 30
/** Renewal starts this long before expiry, which leaves time to notice failures. */
const RENEW_BEFORE_MS = 10 * DAY_MS
/** The subject of an inter-broker certificate. It has a space, so a certificate for a host name cannot match. */
const PEER_SUBJECT = /^CN=peer (\d+)$/m

/** Returns `current`, or a new key and certificate if it needs renewal. Call about once a day. */
export function peerCertificate(current: KeyAndCertificate | null, options: PeerCertificateOptions): KeyAndCertificate {
  if (current !== null && isReusable(new X509Certificate(current.certificate), options)) return current
  const { authority, brokerId, hosts, nowMs: fromMs } = options
  return makeCertificate({ commonName: `peer ${brokerId}`, authority, hosts, fromMs, days: VALIDITY_DAYS })
}

/**
 * Returns the broker id in a peer certificate, or null if it is expired or not from this cluster's CA. Both ends of an
 * inter-broker connection must call this after the mTLS handshake.
 */
export function peerIdOf(
  certificate: X509Certificate,
  { authority, nowMs }: { readonly authority: string; readonly nowMs: number }
): number | null {
  const [, id] = PEER_SUBJECT.exec(certificate.subject) ?? []
  const isValidNow = Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo)
  if (id === undefined || !isValidNow) return null
  return certificate.verify(new X509Certificate(authority).publicKey) ? Number(id) : null
}

function isReusable(
  certificate: X509Certificate,
  { authority, brokerId, hosts, nowMs }: PeerCertificateOptions
): boolean {
  const matchesBrokerId = peerIdOf(certificate, { authority: authority.certificate, nowMs }) === brokerId
  const isFarFromExpiry = Date.parse(certificate.validTo) - nowMs > RENEW_BEFORE_MS
  const coversHost = (host: string): boolean =>
    (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  return matchesBrokerId && isFarFromExpiry && hosts.every(coversHost)
}
