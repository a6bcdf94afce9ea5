// The list of all alert drills.
import { connectionScenarios } from './connections.ts'
import { diskScenario } from './disk-full.ts'
import { lagScenarios } from './lag.ts'
import { processScenarios } from './process.ts'
import { rebalanceScenario } from './rebalances.ts'
import type { Scenario } from './scenario.ts'
import { passwordScenario } from './security.ts'
import { transactionScenarios } from './transactions.ts'

/** In the order in which `npm run drill -- list` prints them. */
export const scenarios: readonly Scenario[] = [
  ...lagScenarios,
  rebalanceScenario,
  ...transactionScenarios,
  ...connectionScenarios,
  passwordScenario,
  ...processScenarios,
  diskScenario
]
