export * from './cut-format.ts'
export * from './keys.ts'
export * from './lease.ts'
export * from './object-store.ts'
export * from './owner.ts'
export * from './probe.ts'
export type { PartitionRemoteLog, RemoteBounds, RemoteLog, RemoteSegment } from './remote-log.ts'
export {
  type AbortedRange,
  checkChunk,
  parseSegmentIndex,
  type SegmentChunk,
  type SegmentIndex
} from './segment-index.ts'
export { abortedBatches, SegmentObjectBuilder, type SegmentSummary, verifySegmentObject } from './segment-object.ts'
