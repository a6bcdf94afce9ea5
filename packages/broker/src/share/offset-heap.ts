// A min-heap of offsets by priority, in two arrays of numbers, because an object per entry would triple its memory.

export class OffsetHeap {
  readonly #priorities: number[] = []
  readonly #offsets: number[] = []

  get size(): number {
    return this.#offsets.length
  }

  /** Infinity if the heap is empty. */
  get firstPriority(): number {
    return this.#priorities[0] ?? Number.POSITIVE_INFINITY
  }

  /** The lowest offset, found in linear time. Infinity if the heap is empty. */
  get lowestOffset(): number {
    return this.#offsets.reduce((lowest, offset) => Math.min(lowest, offset), Number.POSITIVE_INFINITY)
  }

  /** The offsets in the first `count` positions, which include the first by priority. */
  top(count: number): number[] {
    return this.#offsets.slice(0, count)
  }

  push(priority: number, offset: number): void {
    this.#insert(this.size, priority, offset)
  }

  /** The heap must not be empty. */
  pop(): number {
    const first = this.#offsets[0] as number
    const priority = this.#priorities.pop() as number
    const offset = this.#offsets.pop() as number
    const { size } = this
    if (size === 0) return first
    let at = 0
    for (let child = 1; child < size; child = 2 * at + 1) {
      if (child + 1 < size && this.#priorityAt(child + 1) < this.#priorityAt(child)) child++
      if (this.#priorityAt(child) >= priority) break
      at = this.#move(child, at)
    }
    this.#priorities[at] = priority
    this.#offsets[at] = offset
    return first
  }

  /** Removes the offsets below `offset`. Rebuilding in place is safe, as writes never pass the read position. */
  removeBelow(offset: number): void {
    let size = 0
    for (let at = 0; at < this.size; at++) {
      const entryOffset = this.#offsets[at] as number
      if (entryOffset >= offset) this.#insert(size++, this.#priorityAt(at), entryOffset)
    }
    this.#priorities.length = size
    this.#offsets.length = size
  }

  #insert(end: number, priority: number, offset: number): void {
    let at = end
    for (let parent = (at - 1) >> 1; at > 0 && this.#priorityAt(parent) > priority; parent = (at - 1) >> 1) {
      at = this.#move(parent, at)
    }
    this.#priorities[at] = priority
    this.#offsets[at] = offset
  }

  #priorityAt(at: number): number {
    return this.#priorities[at] as number
  }

  /** Returns the position that has become free. */
  #move(from: number, to: number): number {
    this.#priorities[to] = this.#priorityAt(from)
    this.#offsets[to] = this.#offsets[from] as number
    return from
  }
}
