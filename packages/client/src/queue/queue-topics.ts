// Creates the topic of a queue and its dead-letter topic.
import { DELAY_MS_MAX, Errors, KEEP_JOBS_SETTING } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import type { Configs } from '../admin/configs.ts'
import { LATEST, listOffsets } from '../admin/list-offsets.ts'
import { createTopics, type NewTopic } from '../admin/topics.ts'
import { check } from '../check.ts'
import { QueueError } from './errors.ts'
import { isDenied } from './explain.ts'
import { DEAD_LETTER_PREFIX } from './group-settings.ts'
import type { QueueClient } from './queue-client.ts'

/** A job with the largest delay header is retained for a week after it is due. */
const RETENTION_MS = 2 * DELAY_MS_MAX
/** As long as the broker lists a dead job, so that every listed job can be retried. */
const DEAD_LETTER_RETENTION_MS = 30 * 86_400_000
const DEAD_LETTER_OPT_IN = 'errors.deadletterqueue.group.enable'
/** Added to the dead-letter topic's max.message.bytes, because a dead letter has more headers than its job. */
const DEAD_LETTER_HEADROOM_BYTES = 64 * 1024
const ACCEPT_DEAD_LETTERS = { name: DEAD_LETTER_OPT_IN, value: 'true' }
const KEEP_JOBS = { name: KEEP_JOBS_SETTING, value: 'true' }

function topicConfigs(topic: string, retentionMsMin = 0): { name: string; value: string }[] {
  const retentionMs = topic.startsWith(DEAD_LETTER_PREFIX) ? DEAD_LETTER_RETENTION_MS : RETENTION_MS
  return [
    { name: 'retention.ms', value: String(Math.max(retentionMs, retentionMsMin)) },
    // The broker's default may be compaction, which would delete all but the last job of each key.
    { name: 'cleanup.policy', value: 'delete' }
  ]
}

/** Creates a queue's topic if it is missing. Resolves to whether it was missing. */
export function ensureQueueTopic(client: QueueClient, topic: NewTopic, retentionMsMin: number): Promise<boolean> {
  const configs = topicConfigs(topic.name, retentionMsMin)
  const ensurePlainTopic = (): Promise<boolean> => ensureTopic(client, { ...topic, configs })
  // The reader of a dead-letter topic may start before the queue that it belongs to.
  const extraConfig = topic.name.startsWith(DEAD_LETTER_PREFIX) ? ACCEPT_DEAD_LETTERS : KEEP_JOBS
  // Apache Kafka and earlier releases reject the setting.
  return ensureTopic(client, { ...topic, configs: [...configs, extraConfig] }).catch(error =>
    error instanceof BrokerError && error.errorName === 'INVALID_CONFIG' ? ensurePlainTopic() : Promise.reject(error)
  )
}

async function ensureTopic(client: QueueClient, topic: NewTopic): Promise<boolean> {
  const subject = `topic ${topic.name}`
  let wasMissing = false
  await client.retry(async () => {
    const [topicMetadata] = (await client.cluster.metadata([topic.name])).topics
    if (topicMetadata?.errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return check(subject, topicMetadata)
    wasMissing = true
    const [createResult] = await createTopics(client.cluster, [topic])
    if (createResult?.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code) {
      const remedy = 'an administrator must create it, or grant Create on it'
      throw new QueueError('TOPIC_AUTHORIZATION_FAILED', `${subject} does not exist; ${remedy}`)
    }
    if (createResult?.errorCode !== Errors.TOPIC_ALREADY_EXISTS.code) check(subject, createResult)
  })
  return wasMissing
}

/**
 * Creates the dead-letter topic of `source`. A reader may have created it first, so a topic that was never written to
 * gets the settings that it lacks, if the principal may change them.
 */
export async function ensureDeadLetterTopic(client: QueueClient, name: string, source: NewTopic): Promise<void> {
  const sourceConfigs = await client.describe({ type: 'topic', name: source.name })
  const bytesMax = Number(sourceConfigs?.get('max.message.bytes')?.value) + DEAD_LETTER_HEADROOM_BYTES
  const sizeConfigs = bytesMax < 2 ** 31 ? [{ name: 'max.message.bytes', value: String(bytesMax) }] : []
  const configs = [...topicConfigs(name), ...sizeConfigs, ACCEPT_DEAD_LETTERS]
  await ensureTopic(client, { name, replicationFactor: source.replicationFactor, configs })
  const resource = { type: 'topic', name } as const
  const current = await client.describe(resource)
  if (current === null) return
  const isOptedIn = current.get(DEAD_LETTER_OPT_IN)?.isOwn === true
  const missing = (isOptedIn ? sizeConfigs : configs).filter(each => lacksSetting(current, each.name, each.value))
  if (missing.length === 0 || !(await isNeverWritten(client, name))) return
  await client.configure(resource, new Map(missing.map(each => [each.name, each.value]))).catch(error => {
    if (!isDenied(error)) throw error
  })
}

/** False if the topic has its own value, or inherits a limit that is at least as high. A limit of −1 means none. */
function lacksSetting(configs: Configs, name: string, value: string): boolean {
  const entry = configs.get(name)
  return entry?.isOwn === false && entry.value !== '-1' && !(Number(entry.value) >= Number(value))
}

/** Whether the broker has rejected a dead-letter topic only because the topic does not accept dead letters yet. */
export function lacksOptIn(error: unknown): boolean {
  return error instanceof BrokerError && error.message.includes(DEAD_LETTER_OPT_IN)
}

/** False if a partition is offline. */
async function isNeverWritten(client: QueueClient, topic: string): Promise<boolean> {
  const { cluster } = client
  const metadata = (await client.retry(() => cluster.topic(topic))).partitions
  if (metadata.some(({ leaderId }) => leaderId < 0)) return false
  const endOffsets = await listOffsets(cluster, topic, { partitions: [...metadata.keys()], timestampMs: LATEST })
  return [...endOffsets.values()].every(offset => offset === 0)
}
