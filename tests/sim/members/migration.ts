// Decides when a simulated group switches between the classic and the consumer protocol.
import type { Random } from '../kit/random.ts'
import type { GroupProtocol, Swarm } from '../swarm.ts'

export type Protocol = 'classic' | 'consumer'

export class Migration {
  readonly kind: GroupProtocol
  /** Applies to all classic members of the group, because they need a common assignor. */
  readonly isCooperative: boolean
  readonly #initialProtocol: Protocol
  /** The times at which the group switches protocol, in ascending order. */
  readonly #switchTimesMs: readonly number[]
  readonly #wrongProtocolChance: number

  constructor(kind: GroupProtocol, random: Random, { troubleMs, rates }: Swarm) {
    this.kind = kind
    const isClassicFirst = random.chance(0.5)
    const turns = Array.from({ length: random.between(1, 3) }, () => random.between(8_000, troubleMs))
    this.#initialProtocol = kind === 'mixed' ? (isClassicFirst ? 'classic' : 'consumer') : kind
    this.#switchTimesMs = kind === 'mixed' ? turns.sort((a, b) => a - b) : []
    this.isCooperative = random.chance(rates.cooperative) && kind === 'mixed'
    this.#wrongProtocolChance = kind === 'mixed' ? 0.3 * rates['restart-as-other'] : 0
  }

  /** The protocol that members should use at `nowMs`. */
  at(nowMs: number): Protocol {
    const turns = this.#switchTimesMs.filter(turnMs => turnMs <= nowMs).length
    return turns % 2 === 0 ? this.#initialProtocol : otherProtocol(this.#initialProtocol)
  }

  /** The protocol for a new process. It is sometimes the wrong one, as with a misconfigured client. */
  start(nowMs: number, random: Random): Protocol {
    const wanted = this.at(nowMs)
    return random.chance(this.#wrongProtocolChance) ? otherProtocol(wanted) : wanted
  }
}

function otherProtocol(protocol: Protocol): Protocol {
  return protocol === 'classic' ? 'consumer' : 'classic'
}
