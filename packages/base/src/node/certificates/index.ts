// Creates and inspects X.509 certificates.

export type { CertificateWish, PeerWish } from '../../deprecated.ts'
export * as derWriter from './der.ts'
export { type DerElement, elementsOf } from './der.ts'
export { subjectFieldOf, withoutExpiry } from './fields.ts'
export { type CertificateOptions, type KeyAndCertificate, makeCertificate } from './make-certificate.ts'
export { type PeerCertificateOptions, peerCertificate, peerIdOf } from './peer.ts'
