export type { Write } from './core/durability.ts'
export {
  type Entry,
  entryBytes,
  type SnapshotInfo,
  type VoteState
} from './core/entry.ts'
export type { ReadState } from './core/leader.ts'
export type { MembershipChange } from './core/membership.ts'
export type { Body, Message } from './core/messages.ts'
export { RAFT_LIMITS, type RaftLimits } from './core/options.ts'
export type { Ready } from './core/raft.ts'
export { Raft, type RaftOptions, type Rejection } from './core/raft.ts'
export type { Founding, ReadAnswer, Refusal, Standing } from './deprecated.ts'
export * from './embedded.ts'
export type { DriverOptions } from './node/driver.ts'
export type {
  FoundPiece,
  RaftStorage,
  SnapshotPiece,
  SnapshotRequest,
  TransferMessage
} from './node/interfaces.ts'
export { RaftError, RaftNode, type RaftStatus } from './raft-node.ts'
export { type RaftNodeOptions, startRaftNode } from './start.ts'
export type { DiskStorageOptions } from './storage/disk-storage.ts'
export type { SnapshotDatabase } from './storage/snapshot-store.ts'
export { type Identity, VoteUnreadable } from './storage/vote-file.ts'
export { plainSockets, type Sockets, type TlsFiles, tlsSockets } from './transport/sockets.ts'
export { TRANSPORT_LIMITS, type TransportLimits } from './transport/tcp-transport.ts'
