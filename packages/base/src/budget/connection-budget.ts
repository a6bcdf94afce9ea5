// Divides the file descriptors for client connections among all ports of a broker.

export interface BudgetedPort {
  /** Its connections that count towards the budget. */
  readonly chargedCount: number
  /** Closes the connection that has been idle longest. Returns false if none is idle. Default: it closes none. */
  closeOldestIdle?(): boolean
}

export class ConnectionBudget {
  readonly #countMax: number
  readonly #ports: BudgetedPort[] = []

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  get freeCount(): number {
    return this.#ports.reduce((count, port) => count - port.chargedCount, this.#countMax)
  }

  add(port: BudgetedPort): void {
    this.#ports.push(port)
  }

  /** Whether one more connection fits, if necessary in place of an idle one of the port that has the most. */
  makeRoom(): boolean {
    if (this.freeCount > 0) return true
    const largestFirst = this.#ports.toSorted((a, b) => b.chargedCount - a.chargedCount)
    return largestFirst.some(port => port.chargedCount > 0 && port.closeOldestIdle?.() === true)
  }
}
