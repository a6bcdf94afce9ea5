// The package's API for programs that read the records of `_schemas`, such as a topic restore.
export { decodeRecord, guidOf } from './log/records.ts'
