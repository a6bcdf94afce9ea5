export {
  type Acl,
  type AdminChange,
  type AdminTasks,
  type Applied,
  type ApplyRequest,
  type ChangeKind,
  type ChangeOf,
  ChangeRejected,
  type Difference,
  type Plan,
  type Preview,
  type QuotaEntity,
  type Reassignment,
  type ReassignmentList,
  type SchemaReference,
  type Volume
} from './changes.ts'
export { type OffsetTarget, resolveOffsetTarget } from './offset-target.ts'
export { isObject, parseChange } from './parse-change.ts'
