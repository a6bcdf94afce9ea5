// `@streambus/backup/source`: reads a running cluster's metadata and offsets, for the cuts of a standby.
export { cutOffsetOf, requireStoredCut } from './source.ts'
export { type ClusterMetadata, type OffsetKind, type SourcePartition, WireSource } from './wire-source.ts'
