// A manual clock that starts at a round time, for readable expected output.
import { ManualClock as Standing } from '../../../testkit/src/manual-clock.ts'

/** It is 10:00:00, and the process has run for 61 s. */
export class ManualClock extends Standing {
  constructor() {
    super(Date.UTC(2024, 10, 10, 9, 58, 59))
    this.advance(61_000)
  }
}
