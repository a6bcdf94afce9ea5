// Entry point for an application with its own clock, network and startup: exports the Raft core, its driver and its
// storage.
export type { Member, Membership, NodeId, Position } from './core/entry.ts'
export type { MembershipChange } from './core/membership.ts'
export type { Role, StoredState } from './core/raft.ts'
export type { Founding, SnapshotProbe, Standing } from './deprecated.ts'
export { changeMembers, Driver, type RoleState } from './node/driver.ts'
export type { NodeMessage, SnapshotPiece, StateMachine } from './node/interfaces.ts'
export type { Outcome } from './node/pending-requests.ts'
export { type BootstrapState, DiskStorage, type OpenedStorage, type SnapshotReporter } from './storage/disk-storage.ts'
export { becomeNewMember, hasVote, type LostVoteOptions, storedIdentity, voteStatus } from './storage/lost-vote.ts'
