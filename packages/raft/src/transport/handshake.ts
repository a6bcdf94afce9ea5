// The connection handshake: two nodes exchange their identities and check that they are in the same cluster.
import type { NodeId } from '../core/entry.ts'

/** Raised when older versions would misunderstand what follows. */
export const WIRE_VERSION = 1
/** More is not read from somebody unknown. */
export const HELLO_BYTES_MAX = 4_096

export interface Hello {
  readonly protocol: 'streambus-raft'
  readonly version: number
  /** '' to find out which one is at an address; only with `to` null. */
  readonly cluster: string
  readonly from: NodeId
  /** Where it is reached: whoever does not know it as a member answers there. */
  readonly address: string
  /** Null: whoever is at that address. */
  readonly to: NodeId | null
  /** What follows the welcome is between the programs, not between the nodes. */
  readonly isForProgram?: boolean
  /** For the program there, whose greeting answers it. */
  readonly question?: string
  /** See Welcome. Older versions do not say it. */
  readonly incarnation?: string
}

export interface Welcome {
  readonly id: NodeId
  readonly cluster: string
  /** Identifies the process: a different value means that the previous process has exited. */
  readonly incarnation: string
  /** It has never belonged to a cluster. */
  readonly isNew: boolean
  /**
   * Null: messages may follow. `another process`: the caller is a copy of a node that is connected here. `another
   * quorum`: the operator has declared the caller lost, and the cluster has continued without it.
   */
  readonly refusal: 'another cluster' | 'another node' | 'another version' | 'another process' | 'another quorum' | null
  /** What the program there says to newcomers, or answers to their question. */
  readonly greeting: string
}

export function refusalOf(hello: Hello, own: { readonly cluster: string; readonly id: NodeId }): Welcome['refusal'] {
  if (hello.version !== WIRE_VERSION) return 'another version'
  const isAsking = hello.cluster === '' && hello.to === null
  if (hello.cluster !== own.cluster && !isAsking) return 'another cluster'
  return hello.to === null || hello.to === own.id ? null : 'another node'
}

/** Null: it is none. */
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
