// Finds or creates the dead-letter topic of a share group, and checks that the broker may write to it.
import { Errors, errorByCode } from '@streambus/protocol'
import type { ConfigValues } from '../config/schema.ts'
import { acceptsDeadLetters, topicSettings } from '../config/topic.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { isReadOnly } from '../metadata/mirror-table.ts'
import { reservingMirror } from '../metadata/mirrored-names.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'

const OPT_IN_SETTING = 'errors.deadletterqueue.group.enable'
const PREFIX_SETTING = 'errors.deadletterqueue.topic.name.prefix'
const AUTO_CREATE_SETTING = 'errors.deadletterqueue.auto.create.topics.enable'

/** An auto-created topic's max.message.bytes exceeds the source topic's by this much, for the added headers. */
const HEADROOM_BYTES = 64 * 1024
const INT32_MAX = 2 ** 31 - 1

/** A partition count or replication factor of −1 selects the broker's default. */
interface NewTopic {
  readonly name: string
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly assignments: null
  readonly configs: ReadonlyMap<string, string>
}

export interface DeadLetterTopicOptions {
  readonly controller: {
    readonly image: MetadataImage
    createTopics(
      topics: readonly NewTopic[],
      options: { readonly validateOnly: false }
    ): Promise<readonly { readonly errorCode: number; readonly errorMessage?: string }[]>
  }
  readonly settings: () => ConfigValues
}

/**
 * Finds or creates the topic, or rejects with a remedy. ACLs do not apply to these writes, so only the name prefix and
 * the topic's opt-in setting protect other topics. Both can change at any time, and are checked for each write.
 */
export async function deadLetterTopic(
  options: DeadLetterTopicOptions,
  name: string,
  source: string
): Promise<TopicImage> {
  const prefix = options.settings()[PREFIX_SETTING]
  const remedy = "change the group's errors.deadletterqueue.topic.name"
  if (INTERNAL_TOPICS.has(name)) throw new Error(`it is an internal topic: ${remedy}`)
  if (!name.startsWith(prefix))
    throw new Error(`its name does not begin with "${prefix}" (${PREFIX_SETTING}): ${remedy}`)
  const topic = options.controller.image.topicByName(name) ?? (await create(options, name, source))
  if (isReadOnly(topic)) throw new Error(`it is a mirror's read-only copy: promote it, or ${remedy}`)
  if (!isDeadLetterTopic(topic)) throw new Error(`it does not accept dead letters: set ${OPT_IN_SETTING}=true on it`)
  return topic
}

export function isDeadLetterTopic(topic: TopicImage | undefined): boolean {
  return topic !== undefined && acceptsDeadLetters(topic.configs)
}

async function create(
  { controller, settings }: DeadLetterTopicOptions,
  name: string,
  source: string
): Promise<TopicImage> {
  const remedy = `create it with ${OPT_IN_SETTING}=true`
  if (!settings()[AUTO_CREATE_SETTING])
    throw new Error(`it does not exist: ${remedy}, or set ${AUTO_CREATE_SETTING}=true`)
  const mirror = reservingMirror(controller.image, name)
  if (mirror !== undefined) throw new Error(`it is not auto-created while mirror ${mirror.name} selects it: ${remedy}`)
  const { maxMessageBytes } = topicSettings(controller.image.topicByName(source)?.configs ?? new Map(), settings())
  const configs = new Map([
    [OPT_IN_SETTING, 'true'],
    // The broker's default may be compact, which would keep only the last dead letter of each key.
    ['cleanup.policy', 'delete'],
    ['max.message.bytes', String(Math.min(maxMessageBytes + HEADROOM_BYTES, INT32_MAX))]
  ])
  const request = { name, partitionCount: -1, replicationFactor: -1, assignments: null, configs }
  const [result] = await controller.createTopics([request], { validateOnly: false })
  const topic = controller.image.topicByName(name)
  if (topic !== undefined) return topic
  const errorCode = result?.errorCode ?? Errors.UNKNOWN_SERVER_ERROR.code
  if (errorCode === Errors.NONE.code || errorCode === Errors.TOPIC_ALREADY_EXISTS.code)
    throw new Error('this broker has not received its metadata yet: no action is needed')
  const reason = result?.errorMessage ?? errorByCode(errorCode).message
  throw new Error(`it cannot be auto-created (${reason}): ${remedy}`)
}
