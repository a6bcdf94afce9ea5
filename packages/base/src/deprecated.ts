// Released names of exports that have been renamed.
export type {
  /** @deprecated Use `CertificateOptions`. */
  CertificateOptions as CertificateWish
} from './node/certificates/make-certificate.ts'
export type {
  /** @deprecated Use `PeerCertificateOptions`. */
  PeerCertificateOptions as PeerWish
} from './node/certificates/peer.ts'
export {
  /** @deprecated Use `supportsDirectoryFsync`. */
  supportsDirectoryFsync as keepsNames
} from './node/disk.ts'
