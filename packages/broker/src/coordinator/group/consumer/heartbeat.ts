// Types for consumer protocol heartbeats, and the checks that every heartbeat must pass.
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { IsVisible } from './subscription-regex.ts'
import type { TopicPartitions } from './topic-partitions.ts'

/** The member epoch of a heartbeat that joins the group (KIP-848). */
export const JOIN_EPOCH = 0
/** The member epoch with which a static member leaves temporarily. */
export const STATIC_LEAVE_EPOCH = -2

/** From this ConsumerGroupHeartbeat version, clients generate their member ids. */
const CLIENT_MEMBER_ID_VERSION = 1

/** A ConsumerGroupHeartbeat request. Null or −1 means that a field is unchanged since the last heartbeat. */
export interface ConsumerHeartbeat {
  readonly apiVersion: number
  readonly clientId: string
  readonly clientHost: string
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly rebalanceTimeoutMs: number
  readonly subscribedTopics: readonly string[] | null
  readonly subscribedRegex: string | null
  /** Limits regex matches to the topics that the principal may describe. Default: all topics. */
  readonly isVisible?: IsVisible | undefined
  readonly serverAssignor: string | null
  readonly owned: TopicPartitions | null
}

export interface HeartbeatResponse {
  readonly memberId: string
  readonly memberEpoch: number
  /** The time until the member's next heartbeat; 0 in the response to a leaving member. */
  readonly heartbeatIntervalMs: number
  /** The member's new assignment, or null if it is unchanged. */
  readonly assignment: TopicPartitions | null
}

/** Whether the heartbeat sets all fields, as it does on a join or after a lost response. */
export function isFullHeartbeat(request: ConsumerHeartbeat): boolean {
  const { memberEpoch, rebalanceTimeoutMs, subscribedTopics, subscribedRegex, owned } = request
  if (memberEpoch === JOIN_EPOCH) return true
  return rebalanceTimeoutMs !== -1 && (subscribedTopics !== null || subscribedRegex !== null) && owned !== null
}

/** Throws CoordinatorError for a heartbeat that is invalid in any group. */
export function checkHeartbeat(request: ConsumerHeartbeat, assignors: readonly string[]): void {
  const { memberId, memberEpoch, instanceId, serverAssignor, apiVersion } = request
  if (instanceId?.trim() === '')
    throw invalidRequest('the instance id is blank: set group.instance.id to a name, or unset it')
  if (request.rackId?.trim() === '')
    throw invalidRequest('the rack id is blank: set client.rack to a name, or unset it')
  if (memberId.trim() === '' && (apiVersion >= CLIENT_MEMBER_ID_VERSION || memberEpoch !== JOIN_EPOCH)) {
    throw invalidRequest('the heartbeat has no member id')
  }
  if (memberEpoch < STATIC_LEAVE_EPOCH) throw invalidRequest(`member epoch ${memberEpoch} is out of range`)
  if (memberEpoch === STATIC_LEAVE_EPOCH && instanceId === null)
    throw invalidRequest('a static leave needs an instance id')
  if (memberEpoch === JOIN_EPOCH) checkJoin(request)
  if (serverAssignor === null || assignors.includes(serverAssignor)) return
  const message = `this broker has no assignor ${serverAssignor}: choose one of ${assignors.join(', ')}`
  throw new CoordinatorError('UNSUPPORTED_ASSIGNOR', message)
}

function checkJoin({ rebalanceTimeoutMs, owned, subscribedTopics, subscribedRegex }: ConsumerHeartbeat): void {
  if (rebalanceTimeoutMs === -1) throw invalidRequest('a joining member must send its rebalance timeout')
  if (owned?.size !== 0) throw invalidRequest('a joining member must send an empty list of owned partitions')
  if (subscribedTopics !== null || subscribedRegex !== null) return
  throw invalidRequest('a joining member must subscribe to topic names or to a regular expression')
}

function invalidRequest(message: string): CoordinatorError {
  return new CoordinatorError('INVALID_REQUEST', message)
}
