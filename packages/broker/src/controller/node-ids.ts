// Assigns each new broker a unique node id before it writes its first file.

/** The response to a joining broker that requests a node id, or wants to use its configured one. */
export type Admission =
  /** `absent` accompanies a new id, because the broker may be one of those members. Earlier releases omit it. */
  | { readonly nodeId: number; readonly absent?: readonly AbsentMember[] }
  /** The id is in use. */
  | { readonly problem: string }
  /** A redirect to the active controller; null: there is none. */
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
export function readAdmission(response: string): Admission | null {
  return response === '' ? null : (JSON.parse(response) as Admission)
}

/** How long an assigned id is reserved for a broker that has not joined yet. */
const RESERVED_MS = 60_000

export class NodeIds {
  readonly #reservedMs = new Map<number, number>()

  /** Reserves the id after the highest known or reserved one. */
  next(known: Iterable<number>, nowMs: number): number {
    for (const [id, sinceMs] of this.#reservedMs) if (nowMs - sinceMs > RESERVED_MS) this.#reservedMs.delete(id)
    const id = Math.max(-1, ...known, ...this.#reservedMs.keys()) + 1
    this.#reservedMs.set(id, nowMs)
    return id
  }
}
