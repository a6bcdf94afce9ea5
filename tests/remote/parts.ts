// Re-exports the internals of the broker and the CLI that the restore tests use.

export { reconcileRemoteLogs } from '../../packages/backup/src/bucket/adopt-remote-logs.ts'
export { readExtents } from '../../packages/backup/src/bucket/extent-reader.ts'
export { savedCut } from '../../packages/backup/src/bucket/saved-cut.ts'
export { openOfflineLog } from '../../packages/backup/src/offline-log.ts'
export { verifyLogs } from '../../packages/backup/src/restore/verify-logs.ts'
export { committedIn } from '../../packages/backup/test/committed.ts'
export { type MetadataRecord, RecordCodec } from '../../packages/broker/src/metadata/records.ts'
export type { RemoteSegment } from '../../packages/broker/src/metadata/remote-table.ts'
export { copiedMetadata } from '../../packages/cli/src/backup/broker-metadata.ts'
export { cli, expectAtomic, Transfers } from '../../packages/cli/test/backup/transfers.ts'
export { run } from '../../packages/cli/test/fake-io.ts'
