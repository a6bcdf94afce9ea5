// Fetch requests that wait for data, so that a broker can respond to them immediately at shutdown.
export class ParkedFetches {
  readonly #finishers = new Set<() => void>()

  get count(): number {
    return this.#finishers.size
  }

  add(finish: () => void): void {
    this.#finishers.add(finish)
  }

  delete(finish: () => void): void {
    this.#finishers.delete(finish)
  }

  /** Completes every delayed fetch with the data that is available. */
  releaseAll(): void {
    for (const finish of this.#finishers) finish()
  }
}
