// Computes the authorized operations that responses report for clusters, topics and groups.

import { CLUSTER_NAME, OPERATION_CODES, type Operation } from '@streambus/admin/acl'
import { type Access, OPEN_ACCESS } from '../security/access.ts'

/** The operations that apply to each resource type. */
const OPERATIONS = {
  CLUSTER: ['CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS', 'IDEMPOTENT_WRITE'],
  TOPIC: ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS']
} as const satisfies Readonly<Record<string, readonly Operation[]>>

type ResourceKind = keyof typeof OPERATIONS

/** Converts operations to a bitmask of Kafka's `AclOperation` codes. */
const toBitmask = (operations: readonly Operation[]): number =>
  operations.reduce((mask, operation) => mask | (1 << OPERATION_CODES[operation]), 0)

const ALL_OPERATION_BITS = {
  CLUSTER: toBitmask(OPERATIONS.CLUSTER),
  TOPIC: toBitmask(OPERATIONS.TOPIC),
  GROUP: toBitmask(OPERATIONS.GROUP)
}

/** Kafka's value for a request that does not ask for the authorized operations. */
export const OPERATIONS_OMITTED = -2147483648

export function authorizedOperationsOf(access: Access, kind: ResourceKind, name: string): number {
  if (access === OPEN_ACCESS) return ALL_OPERATION_BITS[kind]
  return toBitmask(OPERATIONS[kind].filter(operation => access.wouldAllow(operation, kind, name)))
}

/** A client without Describe on the cluster gets no operations. */
export function clusterOperations(access: Access): number {
  return access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME)
    ? authorizedOperationsOf(access, 'CLUSTER', CLUSTER_NAME)
    : 0
}
