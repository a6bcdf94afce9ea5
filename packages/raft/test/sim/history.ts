// Records client operations and checks that they are linearizable.
import { holds } from '../../../../tests/sim/kit/violation.ts'

export interface Operation {
  readonly text: string
  readonly isWrite: boolean
  /** The highest version returned to any client before this operation began. */
  readonly floor: number
}

/**
 * Checks linearizability. The log index of each write and read already gives a total order, so only real time remains
 * to check: an operation that begins after another has completed must follow it in the log.
 */
export class History {
  #highestVersion = 0
  #writes = 0
  #reads = 0

  get writes(): number {
    return this.#writes
  }

  get reads(): number {
    return this.#reads
  }

  begin(text: string, isWrite: boolean): Operation {
    return { text, isWrite, floor: this.#highestVersion }
  }

  /** Completes an operation at its log `index`. An operation that never completes may or may not have taken effect. */
  end({ text, isWrite, floor }: Operation, index: number): void {
    const isAfter = isWrite ? index > floor : index >= floor
    holds(isAfter, 'linearizability', () => `${text} is at ${index}, but began when ${floor} had been told`)
    this.#highestVersion = Math.max(this.#highestVersion, index)
    if (isWrite) this.#writes++
    else this.#reads++
  }
}
