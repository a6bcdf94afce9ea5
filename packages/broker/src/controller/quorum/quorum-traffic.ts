// Counts Raft messages and measures the round-trip time of the leader's heartbeats.
import type { Clock } from '@streambus/base'
import type { NodeMessage } from '@streambus/raft/embedded'
import type { QuorumTrafficProbe } from '../../replica/replication-probe.ts'
import type { PeerId } from '../../rpc/peer-calls.ts'

export class QuorumTraffic {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #probe: QuorumTrafficProbe
  /** When the oldest heartbeat without a response was sent. */
  readonly #pendingSinceMs = new Map<PeerId, number>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, probe: QuorumTrafficProbe) {
    this.#clock = clock
    this.#probe = probe
  }

  sent({ to, body: { kind } }: NodeMessage): void {
    this.#probe.message(kind, 'out')
    if (kind !== 'heartbeat') return
    if (this.#pendingSinceMs.has(to)) this.#probe.peerSilent(nodeOf(to))
    else this.#pendingSinceMs.set(to, this.#clock.monotonicMs())
  }

  received({ from, body: { kind } }: NodeMessage): void {
    this.#probe.message(kind, 'in')
    // Another member is the leader, so this broker's heartbeats get no more responses.
    if (kind === 'heartbeat') this.#pendingSinceMs.clear()
    const sentMs = this.#pendingSinceMs.get(from)
    if (kind !== 'heartbeat-result' || sentMs === undefined) return
    this.#pendingSinceMs.delete(from)
    this.#probe.peerResponded(nodeOf(from), this.#clock.monotonicMs() - sentMs)
  }

  /** Forgets the pending heartbeat, which may have been lost with the earlier connection. */
  connected(id: PeerId): void {
    this.#pendingSinceMs.delete(id)
  }
}

function nodeOf(id: PeerId): number {
  return Number.parseInt(id, 10)
}
