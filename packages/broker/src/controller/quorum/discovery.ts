// Lets a broker without seeds find the cluster that it belonged to before it lost its metadata: the members of a
// cluster keep dialing each other's addresses, and their handshake names the cluster and the expected member.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import { type Caller, type Sockets, TcpTransport } from '@streambus/raft/network'
import { BOOTSTRAP_REQUEST, encodeBallot } from './bootstrap.ts'

const POLL_MS = 20

export interface DiscoveryOptions {
  readonly clock: Clock
  readonly sockets: Sockets
  /** This broker's inter-broker address. */
  readonly listen: string
  readonly waitMs: number
  /** This broker's node id, or null to match any. Members that expect another node id at this address are ignored. */
  readonly nodeId: number | null
  /** Aborts the wait by throwing. */
  readonly checkCancelled: () => void
}

/** The first cluster member that connects within `waitMs`. Null if none does, or if the port is in use. */
export async function awaitInboundPeer(options: DiscoveryOptions): Promise<Caller | null> {
  const { clock, sockets, listen, waitMs, nodeId, checkCancelled } = options
  const callers: Caller[] = []
  const transport = new TcpTransport({
    cluster: '',
    id: 'discovery',
    incarnation: 'discovery',
    clock,
    sockets,
    isNew: () => true,
    // Respond as undecided, because this broker may create its own cluster. An empty response would count as a vote for
    // the requesting broker.
    greeting: request => (request === BOOTSTRAP_REQUEST ? encodeBallot({ seeds: [], vote: null }) : ''),
    misdialed: caller => void ((nodeId === null || expectedNodeId(caller) === nodeId) && callers.push(caller)),
    receive() {},
    connected() {},
    gone() {}
  })
  try {
    // Ignore a port that is in use. If the broker requires the port, a later startup step reports the error.
    if ((await transport.listen(listen).catch(() => null)) === null) return null
    const untilMs = clock.monotonicMs() + waitMs
    while (callers.length === 0 && clock.monotonicMs() < untilMs) {
      checkCancelled()
      await sleep(clock, POLL_MS)
    }
    return callers[0] ?? null
  } finally {
    transport.close()
  }
}

export function expectedNodeId({ to }: Caller): number {
  return Number.parseInt(to, 10)
}

/** Describes a member that has connected to this broker, for error messages. */
export function describeCaller(caller: Caller): string {
  return `${caller.address} expects broker ${expectedNodeId(caller)} of cluster ${caller.cluster} at this address`
}
