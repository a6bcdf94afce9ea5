// Slowly and continuously verifies all replicas, so that corruption is found while another replica can repair it.
import type { PartitionSet } from '../partition/partition-set.ts'

/** At four steps a second this is 1 MB/s, or 90 GB a day, for 0.1 ms per step. */
const STEP_BYTES = 256 * 1024

export class Scrub {
  readonly #partitions: Pick<PartitionSet, 'all'>
  #round: Generator<unknown, void>

  constructor(partitions: Pick<PartitionSet, 'all'>) {
    this.#partitions = partitions
    this.#round = this.#all()
  }

  /** Verifies the next chunk. The replica reports any corruption. */
  step(): void {
    if (this.#round.next().done === true) this.#round = this.#all()
  }

  *#all(): Generator<unknown, void> {
    for (const replica of this.#partitions.all()) {
      // A sole replica could not be repaired.
      if (replica.isGone || replica.isAlone) continue
      const { log } = replica
      for (const bytes of log.checkAll(STEP_BYTES)) {
        yield bytes
        if (replica.isGone || replica.log !== log) break
      }
      yield
    }
  }
}
