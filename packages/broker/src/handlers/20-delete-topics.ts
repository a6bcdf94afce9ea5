// Handles DeleteTopics v0–6: deletes topics by name or id. v3: deletion switched off has its own error. v5: messages.
// v6: topics by name or id.
import type { Clock } from '@streambus/base'
import {
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  deleteTopicsApi,
  Errors,
  type Input,
  ZERO_UUID
} from '@streambus/protocol'
import type { Commands, Refusal } from '../controller/controller.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { Access } from '../security/access.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import { invalid } from './config-resource.ts'
import type { Handler, RequestContext } from './handler.ts'
import { oneByOne } from './one-by-one.ts'
import { THROTTLED } from './refusals.ts'

const IDS_SINCE = 6
const DISABLED_SINCE = 3
/** Older clients do not know the error for too many changes. */
const THROTTLED_SINCE = 5
const NOT_CONFIRMED = {
  errorCode: Errors.NOT_CONTROLLER.code,
  errorMessage: 'this broker does not know the topic, and no active controller confirms that its metadata is current'
}

type TopicAnswer = Input<DeleteTopicsResponse>['responses'][number]

interface Wish {
  readonly name: string | null
  readonly topicId: string
}

export interface DeleteTopicsDependencies {
  readonly clock: Clock
  readonly controller: Commands
  /** `delete.topic.enable`. */
  readonly isEnabled: () => boolean
  /** See Peers.isUpToDate. Default: there is no other broker. */
  readonly isUpToDate?: (() => Promise<boolean>) | undefined
}

export function deleteTopicsHandler(
  dependencies: DeleteTopicsDependencies
): Handler<DeleteTopicsRequest, DeleteTopicsResponse> {
  return {
    api: deleteTopicsApi,
    async handle(request, context) {
      const wishes =
        context.apiVersion >= IDS_SINCE
          ? request.topics
          : request.topicNames.map(name => ({ name, topicId: ZERO_UUID }))
      if (!dependencies.isEnabled()) return { responses: wishes.map(wish => ({ ...wish, ...disabled(context) })) }
      const { image } = dependencies.controller
      const find = ({ name, topicId }: Wish): TopicImage | undefined =>
        name === null ? image.topicById(topicId) : image.topicByName(name)
      // Clients take an unknown topic for a deleted one, and this broker may have missed its creation. A name
      // may also belong to a newer topic by now.
      const isResolved = wishes.every(wish => wish.name === null && find(wish) !== undefined)
      const isCertain = isResolved || (await dependencies.isUpToDate?.()) !== false
      const found = wishes.map(find)
      const repeated = repeats(wishes, found)
      const answer = ([i, wish]: readonly [number, Wish]): TopicAnswer | Promise<TopicAnswer> => {
        const refusal = repeated.has(i) ? invalid('the topic appears twice in the request') : malformed(wish)
        if (refusal !== null) return { ...wish, ...refusal }
        const denied = notAllowed(context.access, wish, found[i])
        if (denied !== null) return denied
        const count = found[i]?.partitions.length ?? 0
        const mayGo = count === 0 || context.mayChange(count, context.apiVersion >= THROTTLED_SINCE)
        return mayGo ? remove(dependencies.controller, wish, found[i], isCertain) : { ...wish, ...THROTTLED }
      }
      return { responses: await oneByOne(dependencies.clock, wishes.entries(), answer) }
    }
  }
}

/** Positions of wishes that mean a topic which another wish means, too, be it by name or by id. */
function repeats(wishes: readonly Wish[], found: readonly (TopicImage | undefined)[]): ReadonlySet<number> {
  const firstOf = new Map<string, number>()
  const repeated = new Set<number>()
  wishes.forEach((wish, i) => {
    const key = found[i]?.id ?? wish.name ?? wish.topicId
    const first = firstOf.get(key)
    if (first === undefined) firstOf.set(key, i)
    else repeated.add(first).add(i)
  })
  return repeated
}

function malformed({ name, topicId }: Wish): Refusal | null {
  const isNamed = name !== null
  const isIdentified = topicId !== ZERO_UUID
  if (isNamed === isIdentified) return invalid('specify either the topic name or the topic id, not both')
  return null
}

/** Null: the client may delete it. Who may not describe it does not learn the name that belongs to an id. */
function notAllowed(access: Access, wish: Wish, topic: TopicImage | undefined): TopicAnswer | null {
  const name = topic?.name ?? wish.name
  if (name === null || access.wouldAllow('DELETE', 'CLUSTER', CLUSTER_NAME)) return null
  if (access.isAllowed('DELETE', 'TOPIC', name)) return null
  const refusal = { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code, errorMessage: 'Topic authorization failed.' }
  const mayDescribe = access.wouldAllow('DESCRIBE', 'TOPIC', name)
  // Who could see it may learn that there is none.
  if (topic === undefined && mayDescribe) return null
  const isSeen = wish.name !== null || mayDescribe
  return { name: isSeen ? name : null, topicId: wish.topicId, ...refusal }
}

async function remove(
  controller: Commands,
  wish: Wish,
  topic: TopicImage | undefined,
  isCertain: boolean
): Promise<TopicAnswer> {
  const answer = topic === undefined ? null : await controller.deleteTopic(topic.id)
  if (topic !== undefined && answer?.errorCode === Errors.NONE.code) {
    return { name: topic.name, topicId: topic.id, errorCode: Errors.NONE.code }
  }
  // Nobody may be able to delete it now: clients that take it for gone would leave it.
  if (answer !== null && answer.errorCode !== Errors.UNKNOWN_TOPIC_ID.code) return { ...wish, ...answer }
  if (!isCertain) return { ...wish, ...NOT_CONFIRMED }
  const error = wish.name === null ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION
  const errorMessage = wish.name === null ? `no topic has the id ${wish.topicId}` : `topic ${wish.name} does not exist`
  return { ...wish, errorCode: error.code, errorMessage }
}

function disabled({ apiVersion }: RequestContext): Refusal {
  const error = apiVersion < DISABLED_SINCE ? Errors.INVALID_REQUEST : Errors.TOPIC_DELETION_DISABLED
  return {
    errorCode: error.code,
    errorMessage: 'topic deletion is disabled; set delete.topic.enable=true to allow it'
  }
}
