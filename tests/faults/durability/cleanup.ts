// Undoes what a test has set up, such as processes and mounts, also after a failure or a signal.
/** Runs each cleanup step once, in reverse order: at the end of a test, after a failure or on a signal. */
export class Cleanup {
  readonly #steps = new Map<symbol, { readonly what: string; readonly undo: () => void | Promise<void> }>()
  #running: Promise<void> | null = null
  #isInterrupted = false

  /** Returns a function that runs the step early. After a signal, runs `undo` immediately and throws. */
  add(what: string, undo: () => void | Promise<void>): () => Promise<void> {
    if (this.#isInterrupted) {
      void undo()
      this.throwIfOver()
    }
    const key = Symbol(what)
    this.#steps.set(key, { what, undo })
    return () => this.#undo(key)
  }

  get isOver(): boolean {
    return this.#isInterrupted
  }

  /** Throws after a signal. Call this before a long operation that cannot be undone midway. */
  throwIfOver(): void {
    if (this.#isInterrupted) throw new Error('interrupted')
  }

  /** On SIGINT or SIGTERM, cleans up and exits with 130. Returns a function that removes the listeners. */
  onSignals(): () => void {
    const onSignal = (): void => {
      this.#isInterrupted = true
      void this.#runOnce().then(() => process.exit(130))
    }
    process.on('SIGINT', onSignal)
    process.on('SIGTERM', onSignal)
    return () => {
      process.off('SIGINT', onSignal)
      process.off('SIGTERM', onSignal)
    }
  }

  /** Reports failed steps and continues, without throwing. Never resolves after a signal. */
  async run(): Promise<void> {
    await this.#runOnce()
    if (this.#isInterrupted) await new Promise<never>(() => undefined)
  }

  #runOnce(): Promise<void> {
    this.#running ??= this.#undoAll()
    return this.#running
  }

  async #undoAll(): Promise<void> {
    // Also runs the steps that the interrupted test adds during cleanup.
    for (let key = this.#last(); key !== undefined; key = this.#last()) await this.#undo(key)
  }

  #last(): symbol | undefined {
    return [...this.#steps.keys()].at(-1)
  }

  async #undo(key: symbol): Promise<void> {
    const step = this.#steps.get(key)
    if (step === undefined) return
    this.#steps.delete(key)
    try {
      await step.undo()
    } catch (error) {
      console.error(`clean-up: ${step.what}: ${(error as Error).message}`)
    }
  }
}

/** Calls `run` with a new Cleanup, whose steps run when `run` settles or on a signal. */
export async function withCleanup<T>(run: (cleanup: Cleanup) => Promise<T>): Promise<T> {
  const cleanup = new Cleanup()
  const stopListening = cleanup.onSignals()
  try {
    return await run(cleanup)
  } finally {
    await cleanup.run()
    stopListening()
  }
}
