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

/** The new leader learns of its election at the same time as this broker, so an immediate retry would be too early. */
const LEADER_HINT_DELAY_MS = 10

interface Partitions {
  /** '' when the client asks by id. */
  readonly name: string
  readonly topicId: string
  readonly answers: readonly {
    readonly index: number
    readonly errorCode: number
    tell(leader: LeaderIdAndEpoch): void
  }[]
}

/** Delays `response` briefly if it redirects the client to another broker. */
export function delayLeaderHint<T extends { readonly nodeEndpoints?: readonly unknown[] | undefined }>(
  response: T,
  clock: Clock
): T | Promise<T> {
  if ((response.nodeEndpoints?.length ?? 0) === 0) return response
  return new Promise(resolve => void clock.after(LEADER_HINT_DELAY_MS, () => resolve(response)))
}

/** Returns the address of each broker that `tell` received as a leader; nothing if no client needs redirecting. */
export type TellLeaders = (topics: readonly Partitions[], session: Session) => NodeEndpoint[]

export function tellLeaders(image: Pick<MetadataImage, 'brokers' | 'topicByName' | 'topicById'>, ownId: number) {
  return (topics: readonly Partitions[], session: Session): NodeEndpoint[] => {
    const told = new Map<number, NodeEndpoint>()
    for (const { name, topicId, answers } of topics) {
      for (const { index, tell, ...response } of answers) {
        if (!isNotLeaderError(response)) continue
        const topic = name === '' ? image.topicById(topicId) : image.topicByName(name)
        const { leader: leaderId = -1, leaderEpoch = -1 } = topic?.partitions[index] ?? {}
        const broker = image.brokers.get(leaderId)
        if (broker === undefined || leaderId === ownId) continue
        tell({ leaderId, leaderEpoch })
        const { host, port } = addressOf(broker, session, { nodeId: ownId, image })
        told.set(leaderId, { nodeId: leaderId, host, port, rack: broker.rack })
      }
    }
    return [...told.values()]
  }
}

/** A partition's response that is valid only if `leader` is still the current leader. */
export interface Unconfirmed {
  readonly leader: Leadership
  readonly response: { readonly errorCode: number }
}

/**
 * Overwrites the responses of stale leaders with a retriable error and the fields of `cleared`. Costs one request to
 * the controller, however many partitions there are.
 */
export async function confirmLeaders(responses: readonly Unconfirmed[], cleared: object = {}): Promise<void> {
  const replicated = responses.filter(({ leader }) => leader.inSync !== null)
  const isUpToDate = await replicated[0]?.leader.inSync?.isUpToDate()
  for (const { leader, response } of replicated) {
    const error = leader.endedBy ?? (isUpToDate === true ? null : 'NOT_LEADER_OR_FOLLOWER')
    if (error !== null) Object.assign(response, cleared, { errorCode: Errors[error].code })
  }
}
