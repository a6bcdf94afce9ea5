// The public types of `faults` and `requests`.
import type { ErrorName as AnyErrorName } from '@streambus/protocol/errors'
import type { ApiName } from './api-names.ts'

export type ErrorName = Exclude<AnyErrorName, 'NONE'>

/** A request matches if it matches every given field. */
export interface RequestFilter {
  readonly api?: ApiName
  /** Matches requests that refer to this topic, by name or by id. */
  readonly topic?: string
  readonly clientId?: string
}

export interface FaultScope extends RequestFilter {
  /** How many requests are affected, over all brokers. Default: all, until the fault is cleared. */
  readonly count?: number
}

export type RequestFaultKind = 'error' | 'delay' | 'dropResponse' | 'disconnect' | 'throttle'

export interface FaultHandle {
  /** Resolves when the fault has ended on every running broker. */
  clear(): Promise<void>
}

export interface RequestFaultHandle extends FaultHandle {
  /** How many requests the fault has affected. */
  readonly hits: number
}

/** Each fault is active when its promise resolves. Request faults never affect replication or the testkit. */
export interface Faults {
  /** Responds with the error instead of handling the request. With `topic`, the request's other topics are served. */
  error(fault: FaultScope & { readonly api: ApiName; readonly error: ErrorName }): Promise<RequestFaultHandle>
  /** Handles the request, then delays its response and the connection's later requests. */
  delay(fault: FaultScope & { readonly ms: number }): Promise<RequestFaultHandle>
  /** Handles the request, waits until its write is committed, and closes the connection instead of responding. */
  dropResponse(fault?: FaultScope): Promise<RequestFaultHandle>
  /** Closes the connection without handling the request. */
  disconnect(fault?: FaultScope): Promise<RequestFaultHandle>
  /** Responds with this throttle time and mutes the connection for as long, as a quota does. */
  throttle(fault: FaultScope & { readonly ms: number }): Promise<RequestFaultHandle>
  /** Makes every member revoke its partitions and get a new assignment. Resolves when the rebalance has begun. */
  rebalance(group: string): Promise<void>
  /** Makes another in-sync replica the leader, and resolves with its node id. Default: partition 0. */
  moveLeader(topic: string, partition?: number): Promise<number>
  /** Resolves with the node id of the new coordinator, once it has loaded its state. */
  moveCoordinator(target: { readonly group: string } | { readonly transactionalId: string }): Promise<number>
  /** Bumps the producer epoch and aborts the open transaction, as a second producer with this id would. */
  fenceProducer(transactionalId: string): Promise<void>
  /** Leaves no free space on the disks of these brokers. Default: all brokers. */
  fillDisk(nodeIds?: readonly number[]): Promise<FaultHandle>
  /**
   * Cuts the network between these brokers and the others; clients still reach all of them. Resolves when the side
   * with the quorum has fenced the other side.
   */
  partition(nodeIds: readonly number[]): Promise<FaultHandle>
  /** Ends all faults. */
  clear(): Promise<void>
}

export interface LoggedRequest {
  readonly api: ApiName
  readonly version: number
  readonly clientId: string
  /** The broker that received the request. */
  readonly nodeId: number
  /** When the request was received, in milliseconds since the epoch. */
  readonly timestamp: number
  readonly topics: readonly string[]
  readonly group: string | null
  readonly transactionalId: string | null
  /** The faults that affected the request. */
  readonly faults: readonly RequestFaultKind[]
}

/** Client requests, oldest first. The extra properties are not enumerable, so the log compares like an array. */
export interface RequestLog extends Array<LoggedRequest> {
  /** How many older requests, matching or not, were dropped because a broker's request log was full. */
  readonly dropped: number
  /** The brokers whose logged requests are missing, because the broker is paused or stopped after logging them. */
  readonly missingBrokers: readonly number[]
}
