// The authorization interface that request handlers use for the principal of a request.
import type { Operation, ResourceType } from './acl/terms.ts'

/** The rights of one client. */
export interface Access {
  /** Decisions hold until this changes. */
  readonly version: number
  /** Asked for what the client wants to do: a no is a refusal, which is counted and noted. */
  isAllowed(operation: Operation, type: ResourceType, name: string): boolean
  /** Asked for what the client is to see or is told of: a no is nothing that anybody has to know. */
  wouldAllow(operation: Operation, type: ResourceType, name: string): boolean
  /** Whether there can be a resource of the type to which the client may do it. */
  allowsSomewhere(operation: Operation, type: ResourceType): boolean
}

/** Without an authorizer everybody may do everything. */
export const OPEN_ACCESS: Access = {
  version: 0,
  isAllowed: () => true,
  wouldAllow: () => true,
  allowsSomewhere: () => true
}
