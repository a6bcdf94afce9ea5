// Creates and inspects X.509 certificates.
export * as derWriter from './der.ts'
export { type DerElement, elementsOf } from './der.ts'
export { subjectFieldOf, withoutExpiry } from './fields.ts'
export { type CertificateWish, type KeyAndCertificate, makeCertificate } from './make-certificate.ts'
export { type PeerWish, peerCertificate, peerIdOf } from './peer.ts'
