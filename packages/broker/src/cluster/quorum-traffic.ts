// Counts what the members of the quorum say to each other, and times the answers to the leader's heartbeats.
import type { Clock } from '@streambus/base'
import type { NodeMessage } from '@streambus/raft/embedded'
import type { QuorumTrafficProbe } from '../partition/replication-probe.ts'
import type { PeerId } from './peer-calls.ts'

export class QuorumTraffic {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #probe: QuorumTrafficProbe
  /** When the first heartbeat was sent that has no answer. */
  readonly #unansweredMs = new Map<PeerId, number>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, probe: QuorumTrafficProbe) {
    this.#clock = clock
    this.#probe = probe
  }

  sent({ to, body: { kind } }: NodeMessage): void {
    this.#probe.message(kind, 'out')
    if (kind !== 'heartbeat') return
    if (this.#unansweredMs.has(to)) this.#probe.peerSilent(nodeOf(to))
    else this.#unansweredMs.set(to, this.#clock.monotonicMs())
  }

  received({ from, body: { kind } }: NodeMessage): void {
    this.#probe.message(kind, 'in')
    // Another one leads: nobody answers this broker any more.
    if (kind === 'heartbeat') this.#unansweredMs.clear()
    const sentMs = this.#unansweredMs.get(from)
    if (kind !== 'heartbeat-result' || sentMs === undefined) return
    this.#unansweredMs.delete(from)
    this.#probe.peerAnswered(nodeOf(from), this.#clock.monotonicMs() - sentMs)
  }

  /** What was sent over an earlier connection may be lost. */
  connected(id: PeerId): void {
    this.#unansweredMs.delete(id)
  }
}

function nodeOf(id: PeerId): number {
  return Number.parseInt(id, 10)
}
