// Decides which new broker creates the cluster. Each one follows the seed lists of its seeds, votes for one broker by a
// rule that depends only on those lists, and creates the cluster only if every broker it reaches votes for it.
import type { HandshakeResponse } from '@streambus/raft/network'

/** The handshake request to which a new broker responds with its Ballot. Members and older releases respond with ''. */
export const BOOTSTRAP_REQUEST = 'bootstrap'
/** A handshake has at most 4 KiB. */
const SEED_BYTES_MAX = 3_000
/** The JSON overhead of a seed address: quotes, their escapes and a comma. */
const BYTES_PER_SEED = 5

export interface Ballot {
  readonly seeds: readonly string[]
  /** The handshake id of the broker that should create the cluster; null: not decided yet. */
  readonly vote: string | null
}

export function encodeBallot({ seeds, vote }: Ballot): string {
  let bytes = 0
  const fitting = seeds.filter(seed => {
    bytes += Buffer.byteLength(seed) + BYTES_PER_SEED
    return bytes <= SEED_BYTES_MAX
  })
  return JSON.stringify({ seeds: fitting, vote })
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
export type Survey = ReadonlyMap<string, HandshakeResponse | Error>

/** Extends `direct`, the responses of this broker's seeds, by every address that can be reached through seed lists. */
export async function surveyAll(
  direct: Survey,
  request: (address: string) => Promise<HandshakeResponse>
): Promise<Survey> {
  const survey = new Map(direct)
  for (;;) {
    const named = [...survey.values()].flatMap(response => ballotOf(response)?.seeds ?? [])
    const missing = [...new Set(named)].filter(address => !survey.has(address))
    if (missing.length === 0) return survey
    const responses = await Promise.all(missing.map(address => request(address).catch((error: Error) => error)))
    for (const [i, address] of missing.entries()) survey.set(address, responses[i] as HandshakeResponse | Error)
  }
}

export interface Tally {
  readonly vote: string | null
  /** Why this broker does not create the cluster now; null: it does. */
  readonly obstacle: string | null
}

/**
 * The vote goes to the first entry of the seed lists, or the lowest of them where they differ. Two brokers that reach a
 * common one cannot both have its vote. A broker that does not respond may belong to a cluster, so all must respond.
 */
export function tally(survey: Survey, own: { readonly id: string; readonly seeds: readonly string[] }): Tally {
  const responses: (readonly [string, HandshakeResponse])[] = []
  for (const [address, response] of survey) {
    if (response instanceof Error) {
      const reason = (response.cause as Error | undefined)?.message ?? response.message
      return { vote: null, obstacle: `${address} does not respond (${reason}), and may belong to a cluster already` }
    }
    if (response.cluster !== '') return { vote: null, obstacle: `no seed has joined the cluster of ${address} yet` }
    responses.push([address, response])
  }
  const lists = [own.seeds, ...responses.map(([, response]) => ballotOf(response)?.seeds ?? [])]
  const [candidate] = lists.flatMap(seeds => seeds.slice(0, 1)).toSorted() as [string]
  const vote = (survey.get(candidate) as HandshakeResponse).id
  if (vote !== own.id) return { vote, obstacle: `${candidate} has not created the cluster yet` }
  // An older release does not vote; it waits for the first entry of its list.
  const isAgainst = (response: HandshakeResponse): boolean =>
    response.id !== own.id && (ballotOf(response) ?? { vote }).vote !== vote
  const [dissenter] = responses.find(([, response]) => isAgainst(response)) ?? []
  if (dissenter === undefined) return { vote, obstacle: null }
  return { vote, obstacle: `${dissenter} has not agreed that this broker creates the cluster; see its log` }
}

function ballotOf(response: HandshakeResponse | Error): Ballot | null {
  return response instanceof Error || response.cluster !== '' ? null : decodeBallot(response.greeting)
}
