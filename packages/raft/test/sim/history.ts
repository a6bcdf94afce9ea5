// What clients asked and were told, and whether one order of everything explains it.
import { holds } from '../../../../tests/sim/kit/violation.ts'

export interface Operation {
  readonly text: string
  readonly isWrite: boolean
  /** The highest version that anybody had been told of when it began. */
  readonly floor: number
}

/**
 * Linearizability. Every write has its place in the log and every read saw the log up to a place, so that the order is
 * given; what is left to check is real time: who begins after somebody was answered comes after him in the log.
 */
export class History {
  #told = 0
  #writes = 0
  #reads = 0

  get writes(): number {
    return this.#writes
  }

  get reads(): number {
    return this.#reads
  }

  begin(text: string, isWrite: boolean): Operation {
    return { text, isWrite, floor: this.#told }
  }

  /** `index`: where the write is, or up to where the read saw. Those that never end may have happened or not. */
  end({ text, isWrite, floor }: Operation, index: number): void {
    const isAfter = isWrite ? index > floor : index >= floor
    holds(isAfter, 'linearizability', () => `${text} is at ${index}, but began when ${floor} had been told`)
    this.#told = Math.max(this.#told, index)
    if (isWrite) this.#writes++
    else this.#reads++
  }
}
