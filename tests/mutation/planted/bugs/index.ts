// The list of all planted bugs.
import type { Bug } from '../bug.ts'
import { CLUSTER_BUGS } from './cluster.ts'
import { CUTTING_BUGS } from './cutting.ts'
import { DURABILITY_BUGS } from './durability.ts'
import { ELECTION_BUGS } from './elections.ts'
import { QUEUE_BUGS } from './queues.ts'
import { RAFT_BUGS } from './raft.ts'
import { RECOVERY_BUGS } from './recovery.ts'
import { REPLICATION_BUGS } from './replication.ts'
import { TRANSACTION_BUGS } from './transactions.ts'

export const BUGS: readonly Bug[] = [
  ...DURABILITY_BUGS,
  ...RECOVERY_BUGS,
  ...CUTTING_BUGS,
  ...TRANSACTION_BUGS,
  ...RAFT_BUGS,
  ...REPLICATION_BUGS,
  ...CLUSTER_BUGS,
  ...ELECTION_BUGS,
  ...QUEUE_BUGS
]
