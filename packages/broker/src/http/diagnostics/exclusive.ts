// Ensures that only one diagnosis runs at a time.
/** A non-blocking lock that allows one diagnostic at a time. */
export class Exclusive {
  #current: string | null = null

  /** The name of the running diagnostic, or null. */
  get current(): string | null {
    return this.#current
  }

  /** Returns an idempotent release function, or null if the lock is held. */
  enter(name: string): (() => void) | null {
    if (this.#current !== null) return null
    this.#current = name
    let isOver = false
    return () => {
      if (!isOver) this.#current = null
      isOver = true
    }
  }
}
