// Client operations that run in the background, so that a seed can wait for them and name those that hang.

export class Tasks {
  readonly #running = new Set<{ readonly name: string }>()

  /** A rejection is left unhandled, which fails the seed. */
  start(name: string, run: () => Promise<void>): void {
    const task = { name }
    this.#running.add(task)
    void run().then(() => this.#running.delete(task))
  }

  /** Names an unfinished task that does not match `ignored`. Null if there is none. */
  problem(ignored?: RegExp): string | null {
    const task = [...this.#running].find(({ name }) => ignored?.test(name) !== true)
    return task === undefined ? null : `${task.name} is not done`
  }
}
