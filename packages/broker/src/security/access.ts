// The authorization interface that request handlers use for the principal of a request.
import type { Operation, ResourceType } from '@streambus/admin/acl'

/** The permissions of one client. */
export interface Access {
  /** Callers may cache decisions until this number changes. */
  readonly version: number
  /** Authorizes an operation that the client requests. A denial is counted and logged. */
  isAllowed(operation: Operation, type: ResourceType, name: string): boolean
  /** Like `isAllowed`, but a denial is not counted or logged. Use it to filter what a response shows. */
  wouldAllow(operation: Operation, type: ResourceType, name: string): boolean
  /** Whether the operation is allowed on any resource of the type, like Kafka's authorizeByResourceType. */
  allowsSomewhere(operation: Operation, type: ResourceType): boolean
}

/** Allows every operation, for a broker without an authorizer. */
export const OPEN_ACCESS: Access = {
  version: 0,
  isAllowed: () => true,
  wouldAllow: () => true,
  allowsSomewhere: () => true
}
