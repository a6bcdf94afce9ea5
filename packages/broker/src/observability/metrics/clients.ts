// Metrics by client id and user. The busiest clients have their own series, and the others count under `__other__`.
import type { BrokerMetrics, Cells, Counter } from '@streambus/metrics'
import type { Account, Accounts, Counts } from '../clients/accounts.ts'

/** A client gets series after this many intervals, so that short-lived ids create no series in Prometheus. */
const ACTIVE_INTERVALS_MIN = 3
/** A client loses its series only to one that is this many times as busy. */
const REPLACEMENT_FACTOR = 2

function familiesOf(cells: Cells) {
  return [
    cells.clientRequests,
    cells.clientProducedRecords,
    cells.clientProducedBytes,
    cells.clientFetchedBytes,
    cells.clientErrors,
    cells.clientThrottle,
    cells.clientConnectionsCreated
  ]
}

/** The values in the order of `familiesOf`. */
function valuesOf(counts: Counts): number[] {
  const { requests, producedRecords, producedBytes, fetchedBytes, errors, throttleMs, newConnections } = counts
  return [requests, producedRecords, producedBytes, fetchedBytes, errors, throttleMs / 1000, newConnections]
}

export class ClientSeries {
  readonly #cells: Cells
  readonly #accounts: Accounts
  readonly #counters = new Map<Account, readonly Counter[]>()
  readonly #otherCounters: readonly Counter[]
  /** The part of the current interval's counts that the counters already include. */
  readonly #flushedValues = new Map<Account, readonly number[]>()

  constructor(metrics: BrokerMetrics, accounts: Accounts) {
    this.#cells = metrics.cells
    this.#accounts = accounts
    this.#otherCounters = this.#createCounters(accounts.other)
    metrics.beforeRender(() => {
      for (const account of accounts.all()) this.#flushedValues.set(account, this.#flush(account))
      this.#collectGauges()
    })
  }

  /** Call before the account's counts are reset, or after it is removed. */
  endInterval(account: Account): void {
    this.#flush(account)
    this.#flushedValues.delete(account)
  }

  /** Adds the account's new counts to the counters, and returns all counts of its current interval. */
  #flush(account: Account): number[] {
    const values = valuesOf(account.current)
    const flushed = this.#flushedValues.get(account)
    const counters = this.#counters.get(account) ?? this.#otherCounters
    for (let i = 0; i < values.length; i++) counters[i]?.add((values[i] ?? 0) - (flushed?.[i] ?? 0))
    return values
  }

  /** Chooses the clients that have their own series. */
  startInterval(clientsMax: number): void {
    const ranking = this.#accounts
      .all()
      .filter(account => account !== this.#accounts.other && account.activeIntervals >= ACTIVE_INTERVALS_MIN)
      .map(account => ({ account, score: account.score * (this.#counters.has(account) ? REPLACEMENT_FACTOR : 1) }))
      .sort((a, b) => b.score - a.score)
    const chosen = new Set(ranking.slice(0, clientsMax).map(({ account }) => account))
    for (const account of this.#counters.keys()) {
      if (chosen.delete(account)) continue
      this.#counters.delete(account)
      for (const family of familiesOf(this.#cells)) family.remove(account.clientId, account.user)
    }
    for (const account of chosen) this.#counters.set(account, this.#createCounters(account))
  }

  #createCounters({ clientId, user }: Account): Counter[] {
    return familiesOf(this.#cells).map(family => family.child(clientId, user))
  }

  #collectGauges(): void {
    const { clientConnections } = this.#cells
    const { other } = this.#accounts
    clientConnections.clear()
    const otherGauge = clientConnections.child(other.clientId, other.user, '')
    for (const account of this.#accounts.all()) {
      const { clientId, user, software, connections } = account
      const gauge = this.#counters.has(account)
        ? clientConnections.child(clientId, user, software[0] ?? '')
        : otherGauge
      gauge.add(connections)
    }
  }
}
