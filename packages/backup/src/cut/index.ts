export { type CutRequests, nameOf, type PartitionLeader, requireLoaded, takeCut } from './protocol.ts'
