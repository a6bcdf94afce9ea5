// What a test can do with any broker or cluster of the testkit.
import type { Rig } from './rig/rig.ts'

/** Its members are own properties and need no `this`, so they can be spread and destructured. */
export class Controls {
  /** @internal */
  readonly rig: Rig

  /** @internal */
  constructor(rig: Rig) {
    this.rig = rig
  }
}
