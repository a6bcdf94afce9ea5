// Adds the current leader to responses from a non-leader, which saves the client a Metadata request (KIP-951).
import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { MetadataImage } from '../metadata/image.ts'
import type { Session } from '../security/session.ts'
import { addressOf } from './broker-address.ts'

const MOVED: ReadonlySet<number> = new Set([Errors.NOT_LEADER_OR_FOLLOWER.code, Errors.FENCED_LEADER_EPOCH.code])

/** To be asked first: nearly no answer has anything to tell. */
export function isMoved({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode !== Errors.NONE.code && MOVED.has(errorCode)
}

export interface LeaderName {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

/** The new leader hears of it at the same time as whoever refuses: a client that comes at once would come too early. */
const HEARD_MS = 10

interface Partitions {
  /** '' when the client asks by id. */
  readonly name: string
  readonly topicId: string
  readonly answers: readonly { readonly index: number; readonly errorCode: number; tell(leader: LeaderName): void }[]
}

/** `answer`, a moment later if it sends its client to another broker. */
export function whenHeard<T extends { readonly nodeEndpoints?: readonly unknown[] | undefined }>(
  answer: T,
  clock: Clock
): T | Promise<T> {
  if ((answer.nodeEndpoints?.length ?? 0) === 0) return answer
  return new Promise(resolve => void clock.after(HEARD_MS, () => resolve(answer)))
}

/** Returns the address of each broker that `tell` received as a leader; nothing if no client needs redirecting. */
export type TellLeaders = (topics: readonly Partitions[], session: Session) => NodeEndpoint[]

export function tellLeaders(image: Pick<MetadataImage, 'brokers' | 'topicByName' | 'topicById'>, ownId: number) {
  return (topics: readonly Partitions[], session: Session): NodeEndpoint[] => {
    const told = new Map<number, NodeEndpoint>()
    for (const { name, topicId, answers } of topics) {
      for (const { index, tell, ...answer } of answers) {
        if (!isMoved(answer)) continue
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
