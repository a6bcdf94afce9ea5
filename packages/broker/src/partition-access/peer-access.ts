// The PartitionReader and PartitionWriter for another broker, and the RPC handlers that serve them.
import type { ErrorName } from '@streambus/protocol'
import type { RpcHandlers, RpcName, RpcRequest, RpcResponse } from '../rpc/table.ts'
import {
  asOutcome,
  DataAccessError,
  type Outcome,
  type PartitionReader,
  type PartitionWriter,
  unwrap
} from './partition-access.ts'

/** The size limit of forwarded batches. They share the connection with Raft, whose send queue holds 64 MiB. */
export const PEER_BATCH_BYTES_MAX = 12 * 1024 * 1024

/** Sends an RPC to one broker. Rejects with DataAccessError. */
export type PeerCall = <Name extends RpcName>(name: Name, request: RpcRequest<Name>) => Promise<RpcResponse<Name>>

interface WireOutcome<T> {
  readonly value?: T | undefined
  readonly error?: { readonly name: string; readonly message: string; readonly isUncertain: boolean } | undefined
}

export function peerAccess(call: PeerCall): PartitionReader & PartitionWriter {
  return {
    offsets: async request => (await call('partitionOffsets', [request])).map(fromWire),
    read: request => call('readPartition', [request]),
    follow: async request => (await call('followPartitions', [request])).map(fromWire),
    async appendOnce(request) {
      checkSize(request.batch)
      return unwrap(fromWire(await call('appendOnce', [request])))
    },
    async append(request) {
      checkSize(request.batch)
      return unwrap(fromWire(await call('appendPartition', [request])))
    },
    producerPositions: async request => (await call('producerPositions', [request])).map(fromWire)
  }
}

export function partitionRpcHandlers(
  reader: PartitionReader,
  writer: PartitionWriter
): RpcHandlers<
  'partitionOffsets' | 'readPartition' | 'followPartitions' | 'appendPartition' | 'appendOnce' | 'producerPositions'
> {
  return {
    partitionOffsets: async request => (await reader.offsets(request)).map(toWire),
    async readPartition(request) {
      const result = await reader.read(request)
      checkSize(result.batches)
      return result
    },
    appendPartition: async request => toWire(await writer.append(request).catch(asOutcome)),
    followPartitions: async request => (await reader.follow(request)).map(toWire),
    appendOnce: async request => toWire(await writer.appendOnce(request).catch(asOutcome)),
    producerPositions: async request => (await writer.producerPositions(request)).map(toWire)
  }
}

function checkSize({ length }: Uint8Array): void {
  if (length <= PEER_BATCH_BYTES_MAX) return
  const message = `a batch has ${length} bytes, and brokers forward at most ${PEER_BATCH_BYTES_MAX}: connect to its leader`
  throw new DataAccessError('MESSAGE_TOO_LARGE', message)
}

function toWire<T>(outcome: Outcome<T>): WireOutcome<T> {
  if (!(outcome instanceof DataAccessError)) return { value: outcome }
  return { error: { name: outcome.errorName, message: outcome.message, isUncertain: outcome.isUncertain } }
}

function fromWire<T>({ value, error }: WireOutcome<T>): Outcome<T> {
  return error === undefined
    ? (value as T)
    : new DataAccessError(error.name as ErrorName, error.message, error.isUncertain)
}
