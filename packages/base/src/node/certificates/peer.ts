// Issues and renews the certificate with which a broker authenticates to the other brokers.
import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { type KeyAndCertificate, makeCertificate } from './make-certificate.ts'

export interface PeerWish {
  /** That all brokers of the cluster trust, as `streambus start --secure` makes it. */
  readonly authority: KeyAndCertificate
  readonly brokerId: number
  /** Names and addresses under which the others reach it. */
  readonly hosts: readonly string[]
  readonly nowMs: number
}

const DAY_MS = 86_400_000
/** Short, because nobody has to do anything for the next one. */
const DAYS = 30
/** Long enough to notice that renewing fails. */
const LEFT_MS_MIN = 10 * DAY_MS
/** No host name has a space: the certificate of a listener is never that of a peer. */
const PEER = /^CN=peer (\d+)$/m

/** The current one while it is good for some time yet, else a new one with a new key. To be asked once a day or so. */
export function peerCertificate(current: KeyAndCertificate | null, wish: PeerWish): KeyAndCertificate {
  if (current !== null && isGood(new X509Certificate(current.certificate), wish)) return current
  const { authority, brokerId, hosts, nowMs: fromMs } = wish
  return makeCertificate({ commonName: `peer ${brokerId}`, authority, hosts, fromMs, days: DAYS })
}

/**
 * Which broker has shown this certificate; null: it is none of this cluster, or has run out. To be asked at both ends
 * of a connection between brokers, after a handshake in which both have proved that they have the key.
 */
export function peerIdOf(
  certificate: X509Certificate,
  { authority, nowMs }: { readonly authority: string; readonly nowMs: number }
): number | null {
  const [, id] = PEER.exec(certificate.subject) ?? []
  const isInTime = Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo)
  if (id === undefined || !isInTime) return null
  return certificate.verify(new X509Certificate(authority).publicKey) ? Number(id) : null
}

function isGood(certificate: X509Certificate, { authority, brokerId, hosts, nowMs }: PeerWish): boolean {
  const isOwn = peerIdOf(certificate, { authority: authority.certificate, nowMs }) === brokerId
  const isLasting = Date.parse(certificate.validTo) - nowMs > LEFT_MS_MIN
  const isFor = (host: string): boolean =>
    (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  return isOwn && isLasting && hosts.every(isFor)
}
