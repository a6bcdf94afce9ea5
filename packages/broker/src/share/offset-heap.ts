// A min-heap of offsets by priority, in two arrays of numbers, because an object per entry would triple its memory.

export class OffsetHeap {
  readonly #priorities: number[] = []
  readonly #offsets: number[] = []
  /** Removed offsets that are still in the arrays. The root is never one of them. */
  readonly #removed = new Set<number>()

  get size(): number {
    return this.#offsets.length - this.#removed.size
  }

  /** The lowest priority value, or Infinity if the heap is empty. */
  get firstPriority(): number {
    return this.#priorities[0] ?? Number.POSITIVE_INFINITY
  }

  /** The lowest offset, found in linear time. Infinity if the heap is empty. */
  get lowestOffset(): number {
    return this.#offsets.reduce(
      (lowest, offset) => (offset < lowest && !this.#removed.has(offset) ? offset : lowest),
      Number.POSITIVE_INFINITY
    )
  }

  /** Up to `count` offsets from the start of the heap array. They include the root, but are not sorted. */
  top(count: number): number[] {
    return this.#offsets.slice(0, count).filter(offset => !this.#removed.has(offset))
  }

  /** Takes linear time. */
  has(offset: number): boolean {
    return this.#offsets.includes(offset) && !this.#removed.has(offset)
  }

  push(priority: number, offset: number): void {
    this.#insert(this.#offsets.length, priority, offset)
  }

  /** Removes and returns the offset with the lowest priority value. The heap must not be empty. */
  pop(): number {
    const first = this.#popRoot()
    while (this.#removed.size > 0 && this.#removed.delete(this.#offsets[0] as number)) this.#popRoot()
    return first
  }

  /** Removes an offset in amortized logarithmic time. It must be in the heap, and must never be pushed again. */
  remove(offset: number): void {
    if (offset === this.#offsets[0]) this.pop()
    else if (this.#removed.add(offset).size > this.size) this.removeBelow(0)
  }

  #popRoot(): number {
    const first = this.#offsets[0] as number
    const priority = this.#priorities.pop() as number
    const offset = this.#offsets.pop() as number
    const size = this.#offsets.length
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
    for (let index = 0; index < this.#offsets.length; index++) {
      const entryOffset = this.#offsets[index] as number
      if (entryOffset >= offset && !this.#removed.has(entryOffset))
        this.#insert(size++, this.#priorityAt(index), entryOffset)
    }
    this.#priorities.length = size
    this.#offsets.length = size
    this.#removed.clear()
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
