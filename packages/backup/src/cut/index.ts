export { type CutRequests, groupByLeader, nameOf, type PartitionLeader, requireLoaded, takeCut } from './protocol.ts'
