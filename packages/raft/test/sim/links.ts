// The network faults of a Raft simulation.
import type { NetworkFaults } from '../../../../tests/sim/kit/network.ts'

export interface LinkFaults {
  readonly loss: number
  readonly doubling: number
  readonly delayMsMax: number
}

export const NO_FAULTS: LinkFaults = { loss: 0, doubling: 0, delayMsMax: 1 }

/** One message in ten is slow, so that messages overtake each other. */
export function networkFaults({ loss, doubling, delayMsMax }: LinkFaults): NetworkFaults {
  return {
    loss,
    duplication: doubling,
    latencyMs(random) {
      const maxMs = random.chance(0.1) ? delayMsMax : 1
      return 0.2 + (random.u32() / 2 ** 32) * maxMs
    }
  }
}
