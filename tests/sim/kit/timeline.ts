// The virtual time of a simulation: runs events in order.
import type { Timer } from '@streambus/base'
import type { Random } from './random.ts'

interface Event {
  readonly atMs: number
  /** Orders simultaneous events. */
  readonly tie: number
  readonly order: number
  readonly run: () => void
  isCancelled: boolean
}

/** A heap of pending events. One step is one event; nothing happens between steps. */
export class Timeline {
  /** The wall-clock time at which the simulation begins. */
  wallStartMs = 1_700_000_000_000
  readonly #tieBreaker: Random | null
  readonly #heap: Event[] = []
  #order = 0
  #nowMs = 0

  /** The number of events that have run. */
  count = 0

  /**
   * With `tieBreaker`, time has whole milliseconds, and the events of one millisecond run in random order. Without,
   * delays are exact, and simultaneous events run in the order in which they were scheduled.
   */
  constructor(tieBreaker: Random | null = null) {
    this.#tieBreaker = tieBreaker
  }

  get nowMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, run: () => void): Timer {
    const atMs = this.#nowMs + Math.max(0, this.#tieBreaker === null ? delayMs : Math.ceil(delayMs))
    const event = { atMs, tie: this.#tieBreaker?.u32() ?? 0, order: this.#order++, run, isCancelled: false }
    this.#push(event)
    return { cancel: () => void (event.isCancelled = true) }
  }

  /** Runs the next event that is due by `untilMs`. If there is none, advances to `untilMs` and returns false. */
  step(untilMs: number): boolean {
    for (let next = this.#heap[0]; next !== undefined; next = this.#heap[0]) {
      if (next.isCancelled) {
        this.#pop()
        continue
      }
      if (next.atMs > untilMs) break
      this.#pop()
      this.#nowMs = Math.max(this.#nowMs, next.atMs)
      this.count++
      next.run()
      return true
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs)
    return false
  }

  /** Advances time by the duration of some work, which delays all pending events. */
  spend(ms: number): void {
    this.#nowMs += ms
  }

  #push(event: Event): void {
    const heap = this.#heap
    heap.push(event)
    let i = heap.length - 1
    while (i > 0) {
      const parent = (i - 1) >> 1
      if (!isBefore(event, heap[parent] as Event)) break
      heap[i] = heap[parent] as Event
      i = parent
    }
    heap[i] = event
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop() as Event
    if (heap.length === 0) return
    let i = 0
    for (;;) {
      let child = 2 * i + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++
      if (!isBefore(heap[child] as Event, last)) break
      heap[i] = heap[child] as Event
      i = child
    }
    heap[i] = last
  }
}

function isBefore(a: Event, b: Event): boolean {
  if (a.atMs !== b.atMs) return a.atMs < b.atMs
  return a.tie !== b.tie ? a.tie < b.tie : a.order < b.order
}
