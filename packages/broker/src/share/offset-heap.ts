// A min-heap of offsets by priority, in two arrays of numbers, because an object per entry would triple its memory.

export class OffsetHeap {
  readonly #priorities: number[] = []
  readonly #offsets: number[] = []

  get size(): number {
    return this.#offsets.length
  }

  /** The lowest priority value, or Infinity if the heap is empty. */
  get firstPriority(): number {
    return this.#priorities[0] ?? Number.POSITIVE_INFINITY
  }

  /** The lowest offset, found in linear time. Infinity if the heap is empty. */
  get lowestOffset(): number {
    return this.#offsets.reduce((lowest, offset) => Math.min(lowest, offset), Number.POSITIVE_INFINITY)
  }

  /** The first `count` offsets of the heap array. They include the root, but are not sorted. */
  top(count: number): number[] {
    return this.#offsets.slice(0, count)
  }

  push(priority: number, offset: number): void {
    this.#insert(this.size, priority, offset)
  }

  /** Removes and returns the offset with the lowest priority value. The heap must not be empty. */
  pop(): number {
    const first = this.#offsets[0] as number
    const priority = this.#priorities.pop() as number
    const offset = this.#offsets.pop() as number
    const { size } = this
    if (size === 0) return first
    let index = 0
    for (let child = 1; child < size; child = 2 * index + 1) {
      if (child + 1 < size && this.#priorityAt(child + 1) < this.#priorityAt(child)) child++
      if (this.#priorityAt(child) >= priority) break
      index = this.#move(child, index)
    }
    this.#priorities[index] = priority
    this.#offsets[index] = offset
    return first
  }

  /** Removes the offsets below `offset`. Rebuilding in place is safe, as writes never pass the read position. */
  removeBelow(offset: number): void {
    let size = 0
    for (let index = 0; index < this.size; index++) {
      const entryOffset = this.#offsets[index] as number
      if (entryOffset >= offset) this.#insert(size++, this.#priorityAt(index), entryOffset)
    }
    this.#priorities.length = size
    this.#offsets.length = size
  }

  #insert(end: number, priority: number, offset: number): void {
    let index = end
    for (let parent = (index - 1) >> 1; index > 0 && this.#priorityAt(parent) > priority; parent = (index - 1) >> 1) {
      index = this.#move(parent, index)
    }
    this.#priorities[index] = priority
    this.#offsets[index] = offset
  }

  #priorityAt(index: number): number {
    return this.#priorities[index] as number
  }

  /** Moves an entry, and returns the index that has become free. */
  #move(from: number, to: number): number {
    this.#priorities[to] = this.#priorityAt(from)
    this.#offsets[to] = this.#offsets[from] as number
    return from
  }
}
