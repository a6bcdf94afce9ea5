// Released names of exports that have been renamed.

export type {
  /** @deprecated Use `ReadState`. */
  ReadState as ReadAnswer
} from './core/leader.ts'
export type {
  /** @deprecated Use `Rejection`. */
  Rejection as Refusal
} from './core/raft.ts'
export type {
  /** @deprecated Use `RoleState`. */
  RoleState as Standing
} from './node/driver.ts'
export type {
  /** @deprecated Use `BootstrapState`. */
  BootstrapState as Founding,
  /** @deprecated Use `SnapshotReporter`. */
  SnapshotReporter as SnapshotProbe
} from './storage/disk-storage.ts'
export type {
  /** @deprecated Use `HandshakeResponse`. */
  HandshakeResponse as Welcome
} from './transport/handshake.ts'
export {
  /** @deprecated Use `connectToPeer`. */
  connectToPeer as greet,
  /** @deprecated Use `identifyPeer`. */
  identifyPeer as whoIsAt
} from './transport/handshake.ts'
export type {
  /** @deprecated Use `TlsErrorListener`. */
  TlsErrorListener as OnRefused
} from './transport/sockets.ts'
