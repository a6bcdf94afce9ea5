// The list of all acts that make alerts fire, the longest first.
import type { Act } from '../act.ts'
import { budgetActs } from './budgets.ts'
import { clientActs } from './clients.ts'
import { clusterActs } from './cluster.ts'
import { diskActs } from './disks.ts'
import { groupActs } from './groups.ts'
import { machineActs } from './machine.ts'
import { monitoringActs } from './monitoring.ts'
import { processActs } from './process.ts'
import { queueActs } from './queues.ts'
import { securityActs } from './security.ts'
import { transactionActs } from './transactions.ts'

/** Several acts run concurrently, so the longest come first. */
export const acts: readonly Act[] = [
  ...budgetActs,
  ...clusterActs,
  ...groupActs,
  ...queueActs,
  ...transactionActs,
  ...diskActs,
  ...machineActs,
  ...securityActs,
  ...monitoringActs,
  ...processActs,
  ...clientActs
]

export { nothingScraped } from './monitoring.ts'
