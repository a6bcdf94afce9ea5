// The interface through which a subsystem calls its counterparts on other brokers.
import { CoordinatorError } from './coordinator-error.ts'
import type { RpcHandlers, RpcName, RpcRequest, RpcResponse } from './table.ts'

export interface OtherBrokers {
  /** The id of the partition's leader. Null if this broker is the leader, or the partition has no leader. */
  leaderOf(topic: string, index: number): number | null
  /** Calls one of another broker's `Services`. Rejects with CoordinatorError, also if the broker is unreachable. */
  call<Name extends RpcName>(
    brokerId: number,
    name: Name,
    request: Readonly<RpcRequest<Name>>
  ): Promise<RpcResponse<Name>>
}

/** RPC handlers by name. Arguments and responses are plain data. */
export type Services = ReadonlyMap<RpcName, (...args: never[]) => Promise<unknown>>

export function servicesOf(handlers: Partial<RpcHandlers>): Services {
  return new Map(Object.entries(handlers) as [RpcName, (...args: never[]) => Promise<unknown>][])
}

export const NO_OTHER_BROKERS: OtherBrokers = {
  leaderOf: () => null,
  call: brokerId =>
    Promise.reject(new CoordinatorError('COORDINATOR_NOT_AVAILABLE', `this cluster has no broker ${brokerId}`))
}
