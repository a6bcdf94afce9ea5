// Pauses and resumes the producers of a durability test while it reads everything back.
export class Gate {
  #opened = Promise.withResolvers<void>()
  #isOpen = false

  get isOpen(): boolean {
    return this.#isOpen
  }

  open(): void {
    if (this.#isOpen) return
    this.#isOpen = true
    this.#opened.resolve()
  }

  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#opened = Promise.withResolvers<void>()
  }

  async wait(): Promise<void> {
    await this.#opened.promise
  }
}
