// Clients of the simulated cluster: they write and read continuously, and record the responses.

import type { Random } from '../../../../tests/sim/kit/random.ts'
import type { Outcome } from '../../src/node/pending-requests.ts'
import type { Cluster } from './cluster.ts'
import { History } from './history.ts'

const THINK_MS_MAX = 20
/** After this timeout, a client abandons its request and picks a node again. */
const REQUEST_TIMEOUT_MS = 250

export class Clients {
  readonly history = new History()
  readonly #sim: Cluster
  readonly #random: Random
  #count = 0
  /** Counts the calls of `start`, so that clients of an earlier round stop. */
  #round = 0

  constructor(sim: Cluster) {
    this.#sim = sim
    this.#random = sim.random.fork('clients')
  }

  start(): void {
    this.#round++
    for (let i = 0; i < this.#sim.swarm.clients; i++) this.#next(this.#round)
  }

  stop(): void {
    this.#round++
  }

  #next(round: number): void {
    this.#sim.events.after(this.#random.between(1, THINK_MS_MAX), () => {
      if (round === this.#round) this.#request(round)
    })
  }

  #request(round: number): void {
    const isWrite = this.#random.chance(0.7)
    const text = `${isWrite ? 'w' : 'r'}${++this.#count}`
    const operation = this.history.begin(text, isWrite)
    let isOver = false
    const over = (): void => {
      if (isOver) return
      isOver = true
      this.#next(round)
    }
    this.#sim.events.after(REQUEST_TIMEOUT_MS, over)
    const process = this.#choose()
    const answered = (outcome: Outcome<number | null>): void => {
      this.#sim.print(() => `${process.id} answers ${text}: ${outcome.isDone ? 'done' : outcome.why}`)
      // A response that arrives after the client's timeout must still be linearizable.
      if (outcome.isDone) this.history.end(operation, outcome.result ?? process.version)
      over()
    }
    process.run(driver => {
      if (isWrite) driver.propose(Buffer.from(text), answered)
      else driver.read(answered)
    })
  }

  /** Usually picks a leader, which may be a stale one. */
  #choose() {
    const all = [...this.#sim.processes.values()]
    const leaders = all.filter(({ driver }) => driver?.raft.role === 'leader')
    return this.#random.pick(leaders.length > 0 && this.#random.chance(0.9) ? leaders : all)
  }
}
