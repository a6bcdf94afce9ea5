// What the ExportMetadata handler needs of a standby.
export { standbyBrokerIds } from '../metadata/mirror-table.ts'
export { partitionCut, requiredLogStart } from './bounds/limits.ts'
