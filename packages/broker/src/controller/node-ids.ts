// Assigns each new broker a unique node id before it writes its first file.

/** The response to a joining broker that requests a node id, or wants to use its configured one. */
export type NodeIdResponse =
  /**
   * With a newly assigned id, `absent` lists the disconnected members, so that the requester can detect that it is one
   * of them and has lost its data. Older releases omit `absent`.
   */
  | { readonly nodeId: number; readonly absent?: readonly AbsentMember[] }
  /** The id is in use. */
  | { readonly problem: string }
  /** A redirect to the active controller. `leader` is null if there is no active controller. */
  | { readonly leader: string | null }

/** A member to which the active controller has no connection, with its inter-broker address. */
export interface AbsentMember {
  readonly nodeId: number
  readonly address: string
}

export function nodeIdRequest(nodeId: number | null): string {
  return `node.id=${nodeId ?? ''}`
}

/** Returns null if the handshake request is not a request for a node id. */
export function parseNodeIdRequest(request: string): { readonly nodeId: number | null } | null {
  const [match, nodeId = ''] = /^node\.id=(\d*)$/.exec(request) ?? []
  return match === undefined ? null : { nodeId: nodeId === '' ? null : Number(nodeId) }
}

/** Parses the response to a node id request. Null if it is empty, as from a broker that is itself still joining. */
export function parseNodeIdResponse(response: string): NodeIdResponse | null {
  return response === '' ? null : (JSON.parse(response) as NodeIdResponse)
}

/** How long an assigned id is reserved for a broker that has not joined yet. */
const RESERVATION_MS = 60_000

export class NodeIds {
  readonly #reservedSinceMs = new Map<number, number>()

  /** Reserves the id after the highest known or reserved one. */
  next(knownIds: Iterable<number>, nowMs: number): number {
    for (const [id, sinceMs] of this.#reservedSinceMs)
      if (nowMs - sinceMs > RESERVATION_MS) this.#reservedSinceMs.delete(id)
    const id = Math.max(-1, ...knownIds, ...this.#reservedSinceMs.keys()) + 1
    this.#reservedSinceMs.set(id, nowMs)
    return id
  }
}
