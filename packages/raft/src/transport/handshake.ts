// The connection handshake: two nodes exchange their identities and check that they are in the same cluster.
import type { NodeId } from '../core/entry.ts'

/** The transport's protocol version. Increment it for a change that older versions would misread. */
export const WIRE_VERSION = 1
/** The maximum frame size before the peer is identified. */
export const HELLO_BYTES_MAX = 4_096

export interface Hello {
  readonly protocol: 'streambus-raft'
  readonly version: number
  /** The sender's cluster id. It may be '' if `to` is null, to discover the cluster at an address. */
  readonly cluster: string
  readonly from: NodeId
  /** The sender's advertised address. A receiver that does not know the sender as a member responds there. */
  readonly address: string
  /** The expected receiver, or null to accept any node at the address. */
  readonly to: NodeId | null
  /** If true, the connection is passed to the host application after the handshake, and carries no Raft messages. */
  readonly isForProgram?: boolean
  /** A request for the receiver's host application, which responds in `greeting`. */
  readonly question?: string
  /** Identifies the sender's process, as in the response. Older versions omit it. */
  readonly incarnation?: string
}

export interface Welcome {
  readonly id: NodeId
  readonly cluster: string
  /** Identifies the process: a different value means that the previous process has exited. */
  readonly incarnation: string
  /** Whether the responding node has never belonged to a cluster. */
  readonly isNew: boolean
  /**
   * Why the handshake was rejected, or null if it was accepted. `another process`: the caller is a copy of a node that
   * is connected here. `another quorum`: the operator has declared the caller lost, and the cluster has continued
   * without it.
   */
  readonly refusal: 'another cluster' | 'another node' | 'another version' | 'another process' | 'another quorum' | null
  /** The host application's information for joining nodes, or its response to `question`. */
  readonly greeting: string
}

export function refusalOf(hello: Hello, own: { readonly cluster: string; readonly id: NodeId }): Welcome['refusal'] {
  if (hello.version !== WIRE_VERSION) return 'another version'
  const isAsking = hello.cluster === '' && hello.to === null
  if (hello.cluster !== own.cluster && !isAsking) return 'another cluster'
  return hello.to === null || hello.to === own.id ? null : 'another node'
}

/** Returns null if the bytes are not a valid handshake request. */
export function readHello(bytes: Buffer): Hello | null {
  const value = parse(bytes)
  const isHello =
    value?.['protocol'] === 'streambus-raft' &&
    typeof value['version'] === 'number' &&
    typeof value['cluster'] === 'string' &&
    typeof value['from'] === 'string' &&
    typeof value['address'] === 'string' &&
    (value['to'] === null || typeof value['to'] === 'string') &&
    ['question', 'incarnation'].every(name => value[name] === undefined || typeof value[name] === 'string')
  return isHello ? (value as unknown as Hello) : null
}

export function readWelcome(bytes: Buffer): Welcome | null {
  const value = parse(bytes)
  const isWelcome =
    typeof value?.['id'] === 'string' &&
    typeof value['cluster'] === 'string' &&
    typeof value['greeting'] === 'string' &&
    typeof value['incarnation'] === 'string' &&
    typeof value['isNew'] === 'boolean' &&
    (value['refusal'] === null || typeof value['refusal'] === 'string')
  return isWelcome ? (value as unknown as Welcome) : null
}

function parse(bytes: Buffer): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(bytes.toString())
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null
  } catch {
    return null
  }
}
