// Sends and serves the RPCs of the inter-broker protocol, converting names and values as table.ts declares.

import { PeerCallFailed, type PeerCalls, type PeerId } from './peer-calls.ts'
import { ShapeMismatch } from './shape.ts'
import { RPCS, type Rpc, type RpcName, type RpcRequest, type RpcResponse } from './table.ts'

/** The envelope of every response. Its field names are on the wire. */
export interface RpcEnvelope<Response = unknown> {
  readonly answer: Response
  /** The metadata log index that the response is based on and that the caller waits for, or −1 if there is none. */
  readonly index: number
}

export interface RpcCall {
  readonly name: RpcName
  readonly args: readonly unknown[]
}

const RPC_NAMES_BY_WIRE_NAME = new Map(Object.entries(RPCS).map(([name, { wireName }]) => [wireName, name as RpcName]))

/** Sends an RPC. Rejects with PeerCallFailed, whose reason is UNSUPPORTED_VERSION if the peer is too old for it. */
export async function sendRpc<Name extends RpcName>(
  calls: Pick<PeerCalls, 'call'>,
  to: PeerId,
  { name, args }: { readonly name: Name; readonly args: Readonly<RpcRequest<Name>> },
  timeoutMs: number
): Promise<RpcEnvelope<RpcResponse<Name>>> {
  const { wireName, since, request, response }: Rpc = RPCS[name]
  try {
    const { answer, index } = (await calls.call(
      to,
      wireName,
      request.convert(args, 'encode'),
      timeoutMs
    )) as RpcEnvelope
    return { answer: response.convert(answer, 'decode') as RpcResponse<Name>, index }
  } catch (error) {
    if (error instanceof ShapeMismatch) throw new PeerCallFailed(error.errorName, `${wireName}: ${error.message}`)
    // A peer at protocol version 0 responds to an unknown RPC with NOT_CONTROLLER, which callers would retry.
    if (error instanceof PeerCallFailed && error.peerVersion !== null && error.peerVersion < since) {
      const message = `broker ${Number.parseInt(to, 10)} runs a release without the RPC ${wireName}: upgrade it`
      throw new PeerCallFailed('UNSUPPORTED_VERSION', message)
    }
    throw error
  }
}

/** Handles a peer's RPC. Rejects with an error whose `errorName` is sent to the caller. */
export async function serveRpc(
  wireName: string,
  args: readonly unknown[],
  handle: (call: RpcCall) => Promise<RpcEnvelope>
): Promise<RpcEnvelope> {
  const name = RPC_NAMES_BY_WIRE_NAME.get(wireName)
  if (name === undefined) throw new PeerCallFailed('UNSUPPORTED_VERSION', `this release has no RPC ${wireName}`)
  const { request, response }: Rpc = RPCS[name]
  const { answer, index } = await handle({ name, args: request.convert(args, 'decode') })
  return { answer: response.convert(answer, 'encode'), index }
}
