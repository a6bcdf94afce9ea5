// The connection handshake: two nodes exchange their identities and check that they are in the same cluster.
import type { NodeId } from '../core/entry.ts'
import { FrameReader, frame } from './frames.ts'
import type { Socket, Sockets } from './sockets.ts'

/** The transport's protocol version. Increment it for a change that older versions would misread. */
export const WIRE_VERSION = 1
/** The maximum frame size before the peer is identified. */
export const HANDSHAKE_BYTES_MAX = 4_096
/** A connection is closed after this long without data from the peer. TCP's own timeout may take many minutes. */
export const IDLE_TIMEOUT_MS = 3_000

export interface HandshakeRequest {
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
  /** Tells the host application what such a connection carries. */
  readonly service?: string
  /** A request for the receiver's host application, which responds in `greeting`. */
  readonly question?: string
  /** Identifies the sender's process, like `HandshakeResponse.incarnation`. Older versions omit it. */
  readonly incarnation?: string
}

export interface HandshakeResponse {
  readonly id: NodeId
  readonly cluster: string
  /** Identifies the process: a different value means that the previous process has exited. */
  readonly incarnation: string
  /** Whether the responding node has never belonged to a cluster. */
  readonly isNew: boolean
  /**
   * Why the handshake was rejected, or null if it was accepted. `another process`: a different process with the
   * caller's node id is already connected. `another quorum`: the operator has declared the caller permanently lost, and
   * the quorum has continued without it.
   */
  readonly refusal: 'another cluster' | 'another node' | 'another version' | 'another process' | 'another quorum' | null
  /** The host application's information for joining nodes, or its response to `question`. */
  readonly greeting: string
}

/** Performs the handshake and closes the connection. Rejects if the peer is unreachable or rejects the handshake. */
export async function handshake(
  address: string,
  request: HandshakeRequest,
  sockets: Pick<Sockets, 'dial'>
): Promise<HandshakeResponse> {
  const { socket, response } = await connectToPeer(address, request, sockets)
  socket.destroy()
  return response
}

/** Performs an anonymous handshake, for a node without a cluster id. `greeting` has the response to `question`. */
export function identifyPeer(
  address: string,
  sockets: Pick<Sockets, 'dial'>,
  question = ''
): Promise<HandshakeResponse> {
  const anonymousFields = { cluster: '', from: '', address: '', to: null, question }
  return handshake(address, { protocol: 'streambus-raft', version: WIRE_VERSION, ...anonymousFields }, sockets)
}

/** Connects and performs the handshake. The caller must attach its listeners to the socket immediately. */
export function connectToPeer(
  address: string,
  request: HandshakeRequest,
  sockets: Pick<Sockets, 'dial'>
): Promise<{ readonly socket: Socket; readonly response: HandshakeResponse }> {
  return new Promise((resolve, reject) => {
    const socket = sockets.dial(address)
    const reader = new FrameReader(HANDSHAKE_BYTES_MAX)
    const fail = (error: Error): void => {
      socket.destroy()
      reject(new Error(`${address}: ${error.message}`, { cause: error }))
    }
    const onClose = (): void => fail(new Error('the connection was closed'))
    const onTimeout = (): void => fail(new Error('no response'))
    const onData = (chunk: Buffer): void => {
      try {
        reader.push(chunk)
        const body = reader.next()
        const response = body === null ? null : parseHandshakeResponse(body)
        if (body !== null && response === null) fail(new Error('the peer is not a cluster node'))
        if (response === null) return
        if (response.refusal !== null) return fail(new Error(`it belongs to ${response.refusal}`))
        socket.off('data', onData).off('close', onClose).off('error', fail).off('timeout', onTimeout).setTimeout(0)
        resolve({ socket, response })
      } catch (error) {
        fail(error as Error)
      }
    }
    socket.setTimeout(IDLE_TIMEOUT_MS)
    socket.on('data', onData).on('close', onClose).on('error', fail).on('timeout', onTimeout)
    socket.write(frame(Buffer.from(JSON.stringify(request))))
  })
}

export function rejectionReason(
  request: HandshakeRequest,
  localNode: { readonly cluster: string; readonly id: NodeId }
): HandshakeResponse['refusal'] {
  if (request.version !== WIRE_VERSION) return 'another version'
  const isDiscovery = request.cluster === '' && request.to === null
  if (request.cluster !== localNode.cluster && !isDiscovery) return 'another cluster'
  return request.to === null || request.to === localNode.id ? null : 'another node'
}

/** Returns null if the bytes are not a valid handshake request. */
export function parseHandshakeRequest(bytes: Buffer): HandshakeRequest | null {
  const value = parse(bytes)
  const isValid =
    value?.['protocol'] === 'streambus-raft' &&
    typeof value['version'] === 'number' &&
    typeof value['cluster'] === 'string' &&
    typeof value['from'] === 'string' &&
    typeof value['address'] === 'string' &&
    (value['to'] === null || typeof value['to'] === 'string') &&
    ['service', 'question', 'incarnation'].every(name => value[name] === undefined || typeof value[name] === 'string')
  return isValid ? (value as unknown as HandshakeRequest) : null
}

export function parseHandshakeResponse(bytes: Buffer): HandshakeResponse | null {
  const value = parse(bytes)
  const isValid =
    typeof value?.['id'] === 'string' &&
    typeof value['cluster'] === 'string' &&
    typeof value['greeting'] === 'string' &&
    typeof value['incarnation'] === 'string' &&
    typeof value['isNew'] === 'boolean' &&
    (value['refusal'] === null || typeof value['refusal'] === 'string')
  return isValid ? (value as unknown as HandshakeResponse) : null
}

function parse(bytes: Buffer): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(bytes.toString())
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null
  } catch {
    return null
  }
}
