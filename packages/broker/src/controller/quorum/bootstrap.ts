// Decides which new broker creates the cluster. Each new broker contacts its seeds (configured broker addresses), then
// their seeds, and so on. It votes for one broker by a rule that depends only on those seed lists, and creates the
// cluster only if every broker that it reaches votes for it.
import type { HandshakeResponse } from '@streambus/raft/network'

/** The handshake request to which a new broker responds with its Ballot. Members and older releases respond with ''. */
export const BOOTSTRAP_REQUEST = 'bootstrap'
/** Limits the seed list of a ballot, because a handshake must fit in 4 KiB. */
const SEED_BYTES_MAX = 3_000
/** The JSON overhead of a seed address: quotes, their escapes and a comma. */
const BYTES_PER_SEED = 5

export interface Ballot {
  readonly seeds: readonly string[]
  /** The handshake id of the broker that should create the cluster, or null if the sender has not decided yet. */
  readonly vote: string | null
}

export function encodeBallot({ seeds, vote }: Ballot): string {
  let bytes = 0
  const includedSeeds = seeds.filter(seed => {
    bytes += Buffer.byteLength(seed) + BYTES_PER_SEED
    return bytes <= SEED_BYTES_MAX
  })
  return JSON.stringify({ seeds: includedSeeds, vote })
}

/** Returns null if the handshake response is not a ballot. */
export function decodeBallot(response: string): Ballot | null {
  try {
    const { seeds, vote } = JSON.parse(response) as Record<string, unknown>
    const isList = Array.isArray(seeds) && seeds.every(seed => typeof seed === 'string')
    return isList && (vote === null || typeof vote === 'string') ? { seeds, vote } : null
  } catch {
    return null
  }
}

/** The handshake response of each address, or why there was none. */
export type HandshakeResults = ReadonlyMap<string, HandshakeResponse | Error>

/** Follows the seeds' own seed lists transitively, and returns the handshake responses of all addresses. */
export async function handshakeAllSeeds(
  seedResponses: HandshakeResults,
  request: (address: string) => Promise<HandshakeResponse>
): Promise<HandshakeResults> {
  const handshakes = new Map(seedResponses)
  for (;;) {
    const seedAddresses = [...handshakes.values()].flatMap(response => ballotOf(response)?.seeds ?? [])
    const newAddresses = [...new Set(seedAddresses)].filter(address => !handshakes.has(address))
    if (newAddresses.length === 0) return handshakes
    const responses = await Promise.all(newAddresses.map(address => request(address).catch((error: Error) => error)))
    for (const [i, address] of newAddresses.entries())
      handshakes.set(address, responses[i] as HandshakeResponse | Error)
  }
}

export interface BootstrapDecision {
  readonly vote: string | null
  /** The reason why this broker must not create the cluster yet, or null if it may. */
  readonly obstacle: string | null
}

/**
 * Votes for the first entry of the seed lists, or for the lowest first entry if the lists differ. Each broker has one
 * vote, so two candidates that reach the same broker cannot both win. All brokers must respond, because an unreachable
 * broker may already belong to a cluster.
 */
export function countVotes(
  handshakes: HandshakeResults,
  localBroker: { readonly id: string; readonly seeds: readonly string[] }
): BootstrapDecision {
  const responses: (readonly [string, HandshakeResponse])[] = []
  for (const [address, response] of handshakes) {
    if (response instanceof Error) {
      const reason = (response.cause as Error | undefined)?.message ?? response.message
      return { vote: null, obstacle: `${address} does not respond (${reason}), and may belong to a cluster already` }
    }
    if (response.cluster !== '') return { vote: null, obstacle: `no seed has joined the cluster of ${address} yet` }
    responses.push([address, response])
  }
  const seedLists = [localBroker.seeds, ...responses.map(([, response]) => ballotOf(response)?.seeds ?? [])]
  const [candidate] = seedLists.flatMap(seeds => seeds.slice(0, 1)).toSorted() as [string]
  const vote = (handshakes.get(candidate) as HandshakeResponse).id
  if (vote !== localBroker.id) return { vote, obstacle: `${candidate} has not created the cluster yet` }
  // A broker of an older release sends no vote. It counts as agreeing, because it waits for its first seed to create
  // the cluster.
  const votesDifferently = (response: HandshakeResponse): boolean =>
    response.id !== localBroker.id && (ballotOf(response) ?? { vote }).vote !== vote
  const [opposingAddress] = responses.find(([, response]) => votesDifferently(response)) ?? []
  if (opposingAddress === undefined) return { vote, obstacle: null }
  return { vote, obstacle: `${opposingAddress} has not agreed that this broker creates the cluster; see its log` }
}

function ballotOf(response: HandshakeResponse | Error): Ballot | null {
  return response instanceof Error || response.cluster !== '' ? null : decodeBallot(response.greeting)
}
