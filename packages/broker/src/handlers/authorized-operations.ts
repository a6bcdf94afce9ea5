// Computes the authorized operations that responses report for clusters, topics and groups.
import { type Access, OPEN_ACCESS } from '../security/access.ts'
import { CLUSTER_NAME, OPERATION_CODES, type Operation } from '../security/acl/terms.ts'

/** What can be done to each type of resource. */
const OPERATIONS = {
  CLUSTER: ['CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS', 'IDEMPOTENT_WRITE'],
  TOPIC: ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS']
} as const satisfies Readonly<Record<string, readonly Operation[]>>

type Kind = keyof typeof OPERATIONS

/** Bits of Kafka's `AclOperation` codes. */
const bits = (operations: readonly Operation[]): number =>
  operations.reduce((all, operation) => all | (1 << OPERATION_CODES[operation]), 0)

const ALL = { CLUSTER: bits(OPERATIONS.CLUSTER), TOPIC: bits(OPERATIONS.TOPIC), GROUP: bits(OPERATIONS.GROUP) }

/** The client did not ask. */
export const OPERATIONS_NOT_ASKED = -2147483648

export function operationsOn(access: Access, kind: Kind, name: string): number {
  if (access === OPEN_ACCESS) return ALL[kind]
  return bits(OPERATIONS[kind].filter(operation => access.wouldAllow(operation, kind, name)))
}

/** Who may not describe the cluster is told of nothing. */
export function clusterOperations(access: Access): number {
  return access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME) ? operationsOn(access, 'CLUSTER', CLUSTER_NAME) : 0
}
