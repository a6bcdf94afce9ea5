// Handles leader changes in responses: adds the current leader to an error, which saves the client a Metadata request
// (KIP-951), and confirms that this broker is still the leader before it reports that records are missing.
import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { MetadataImage } from '../metadata/image.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { Session } from '../security/session.ts'
import { addressOf } from './advertised-brokers.ts'

const NOT_LEADER_CODES: ReadonlySet<number> = new Set([
  Errors.NOT_LEADER_OR_FOLLOWER.code,
  Errors.FENCED_LEADER_EPOCH.code
])

/** Whether the error means that another broker may be the leader. This cheap check is false for most responses. */
export function isNotLeaderError({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode !== Errors.NONE.code && NOT_LEADER_CODES.has(errorCode)
}

export interface LeaderIdAndEpoch {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

/** Delays a redirect to the new leader, which may not have learned of its election if the client retries at once. */
const LEADER_HINT_DELAY_MS = 10

/** Produce calls the partition's number `index`, and the other APIs `partitionIndex`. */
type PartitionResponse = { readonly errorCode: number } & ({ index: number } | { partitionIndex: number })

interface TopicResponse {
  /** Empty or absent if the client uses topic ids. */
  readonly topic?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions: readonly PartitionResponse[]
}

/** Sets `currentLeader` in the responses of partitions that other brokers lead, and returns their endpoints. */
export type AddCurrentLeaders = (topics: readonly TopicResponse[], session: Session) => NodeEndpoint[]

export function leaderHints(image: MetadataImage, nodeId: number): AddCurrentLeaders {
  return (topics, session) => {
    const endpoints = new Map<number, NodeEndpoint>()
    for (const { topic: name = '', topicId = '', partitions } of topics) {
      for (const response of partitions) {
        if (!isNotLeaderError(response)) continue
        const topic = name === '' ? image.topicById(topicId) : image.topicByName(name)
        const index = 'index' in response ? response.index : response.partitionIndex
        const { leader: leaderId = -1, leaderEpoch = -1 } = topic?.partitions[index] ?? {}
        const broker = image.brokers.get(leaderId)
        if (broker === undefined || leaderId === nodeId) continue
        Object.assign(response, { currentLeader: { leaderId, leaderEpoch } })
        const { host, port } = addressOf(broker, session, { nodeId, image })
        endpoints.set(leaderId, { nodeId: leaderId, host, port, rack: broker.rack })
      }
    }
    return [...endpoints.values()]
  }
}

/** Delays `response` briefly if it redirects the client to another broker. */
export function delayLeaderHint<T extends { readonly nodeEndpoints?: readonly unknown[] | undefined }>(
  response: T,
  clock: Clock
): T | Promise<T> {
  if ((response.nodeEndpoints?.length ?? 0) === 0) return response
  return new Promise(resolve => void clock.after(LEADER_HINT_DELAY_MS, () => resolve(response)))
}

/** A partition's response that is valid only if `leader` is still the current leader. */
export interface UnconfirmedResponse {
  readonly leader: Leadership
  readonly response: { readonly errorCode: number }
}

/**
 * Checks that this broker still leads the partitions. Where it does not, overwrites the response with a retriable error
 * and `clearedFields`. Costs one request to the controller, however many partitions there are.
 */
export async function confirmLeaders(
  responses: readonly UnconfirmedResponse[],
  clearedFields: object = {}
): Promise<void> {
  const replicatedResponses = responses.filter(({ leader }) => leader.inSync !== null)
  const isUpToDate = await replicatedResponses[0]?.leader.inSync?.isUpToDate()
  for (const { leader, response } of replicatedResponses) {
    const error = leader.endedBy ?? (isUpToDate === true ? null : 'NOT_LEADER_OR_FOLLOWER')
    if (error !== null) Object.assign(response, clearedFields, { errorCode: Errors[error].code })
  }
}
