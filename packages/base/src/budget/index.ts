// The memory and the file descriptors that the clients of all ports of a broker share.
import { ConnectionBudget } from './connection-budget.ts'
import { MemoryBudget } from './memory-budget.ts'
import { ResponseMemoryLimit } from './response-memory-limit.ts'

export type { BudgetedPort } from './connection-budget.ts'
export { type Evictable, RESPONSE_BYTES_MIN } from './response-memory-limit.ts'
export { ConnectionBudget, MemoryBudget, ResponseMemoryLimit }

export interface ClientBudget {
  readonly requests: MemoryBudget
  readonly responses: ResponseMemoryLimit
  readonly connections: ConnectionBudget
}

export const DEFAULT_BUDGET_BYTES = 256 * 1024 * 1024

export function createClientBudget({
  requestBytes = DEFAULT_BUDGET_BYTES,
  responseBytes = DEFAULT_BUDGET_BYTES,
  connectionCount = Number.POSITIVE_INFINITY
} = {}): ClientBudget {
  return {
    requests: new MemoryBudget(requestBytes),
    responses: new ResponseMemoryLimit(responseBytes),
    connections: new ConnectionBudget(connectionCount)
  }
}
