// Creates the topics that a test needs, before it begins.
import { createTopics as create, type NewTopic, withClient } from '@streambus/client'
import { type CreateTopicsResponse, Errors } from '@streambus/protocol'
import { checkOptions, isObject } from './check-options.ts'
import { type SettingValues, settingsAsText } from './setting-values.ts'

/** A topic's value schema, as an object or as source text. */
export type TopicSchema =
  { readonly avro: object | string } | { readonly json: object | string } | { readonly protobuf: string }

export interface TopicOptions {
  /** Default: the broker's `num.partitions`, which defaults to 1. */
  readonly partitions?: number
  /** Default: 3, or the number of brokers if that is lower. */
  readonly replicationFactor?: number
  /** Settings by their Kafka names, such as `cleanup.policy`. */
  readonly config?: SettingValues
  /** The value schema, which is registered under the subject `<topic>-value`. */
  readonly schema?: TopicSchema
}

/** Topic names, or options by topic name. */
export type Topics = readonly string[] | Readonly<Record<string, TopicOptions>>

const NO_RETRY = { totalMs: 0, pauseMs: 1, pauseMsMax: 1 }
const SCHEMA_TYPES = ['avro', 'json', 'protobuf']

/** @internal Validates `topics`, and returns the options by topic name. */
export function topicEntries(topics: Topics): (readonly [string, TopicOptions])[] {
  const isList = Array.isArray(topics)
  const isValid = isList
    ? topics.every(name => typeof name === 'string')
    : isObject(topics) && Object.values(topics).every(isObject)
  if (!isValid) throw new TypeError("topics must be a list, ['orders'], or an object, { orders: { partitions: 3 } }")
  if (isList) return [...new Set<string>(topics)].map(name => [name, {}])
  const entries = Object.entries(topics as Record<string, TopicOptions>)
  for (const [name, options] of entries) {
    const kinds = { partitions: 'number', replicationFactor: 'number', config: 'object', schema: 'object' } as const
    checkOptions(`topic ${name}`, options, kinds)
    const [type = '', ...extraTypes] = Object.keys(options.schema ?? { avro: '' })
    if (!SCHEMA_TYPES.includes(type) || extraTypes.length > 0) {
      throw new TypeError(`the schema of topic ${name} must have exactly one of ${SCHEMA_TYPES.join(', ')}`)
    }
  }
  return entries
}

/** @internal */
export function newTopicsOf(topics: Topics): NewTopic[] {
  return topicEntries(topics).map(([name, { partitions, replicationFactor, config = {} }]) => ({
    name,
    partitions,
    replicationFactor,
    configs: Object.entries(settingsAsText(config)).map(([key, value]) => ({ name: key, value }))
  }))
}

/** @internal Throws if a topic could not be created. TOPIC_ALREADY_EXISTS is not an error. */
export function throwIfNotCreated(results: CreateTopicsResponse['topics']): void {
  for (const { name, errorCode, errorMessage } of results) {
    if (errorCode !== 0 && errorCode !== Errors.TOPIC_ALREADY_EXISTS.code)
      throw new Error(`topic ${name} was not created: ${errorMessage ?? `error ${errorCode}`}`)
  }
}

/** Creates topics over an unauthenticated client connection. Throws if the broker rejects a topic. */
export async function createTopics(bootstrap: string, topics: Topics): Promise<void> {
  const newTopics = newTopicsOf(topics)
  if (newTopics.length === 0) return
  const results = await withClient({ bootstrap, clientId: 'streambus-testkit', retry: NO_RETRY }, cluster =>
    create(cluster, newTopics, { viaBootstrap: true })
  )
  throwIfNotCreated(results)
}
