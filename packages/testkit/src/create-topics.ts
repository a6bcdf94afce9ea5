// Creates the topics that a test needs, before it begins.
import { createTopics as create, withClient } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import { type SettingValues, settingsAsText } from './setting-values.ts'

/** A topic's value schema, as an object or as source text. */
export type TopicSchema =
  | { readonly avro: object | string }
  | { readonly json: object | string }
  | { readonly protobuf: string }

export interface TopicOptions {
  /** Default: the broker's `num.partitions`, which defaults to 1. */
  readonly partitions?: number
  /** Settings by their Kafka names, such as `cleanup.policy`. */
  readonly config?: SettingValues
  /** Registered as the subject TOPIC-value. */
  readonly schema?: TopicSchema
}

/** Topic names, or options by topic name. */
export type Topics = readonly string[] | Readonly<Record<string, TopicOptions>>

const NO_RETRY = { totalMs: 0, pauseMs: 1, pauseMsMax: 1 }

/** Guards JavaScript callers: the letters of `'orders'` would otherwise become topics. */
function isValid(topics: unknown): boolean {
  if (Array.isArray(topics)) return topics.every(name => typeof name === 'string')
  const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
  return isObject(topics) && Object.values(topics).every(isObject)
}

/** Throws if the broker rejects a topic. Existing topics are accepted. */
export async function createTopics(bootstrap: string, topics: Topics): Promise<void> {
  if (!isValid(topics))
    throw new TypeError("topics must be a list, ['orders'], or an object, { orders: { partitions: 3 } }")
  const wanted = Array.isArray(topics) ? topics.map(name => [name, {}] as const) : Object.entries(topics)
  if (wanted.length === 0) return
  const newTopics = wanted.map(([name, { partitions, config = {} }]: readonly [string, TopicOptions]) => ({
    name,
    partitions,
    configs: Object.entries(settingsAsText(config)).map(([key, value]) => ({ name: key, value }))
  }))
  const results = await withClient({ bootstrap, clientId: 'streambus-testkit', retry: NO_RETRY }, cluster =>
    create(cluster, newTopics, { viaBootstrap: true })
  )
  for (const { name, errorCode, errorMessage } of results) {
    if (errorCode !== 0 && errorCode !== Errors.TOPIC_ALREADY_EXISTS.code)
      throw new Error(`topic ${name} was not created: ${errorMessage ?? `error ${errorCode}`}`)
  }
}
