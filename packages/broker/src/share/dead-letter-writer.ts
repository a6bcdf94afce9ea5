// Writes the dead letters of share partitions to the dead-letter topics of their groups (KIP-1191).
import type { Clock } from '@streambus/base'
import { ADDED_HEADER, DELAY_HEADER, type ErrorName } from '@streambus/protocol'
import {
  deadLetterErrorHeaders,
  deadLetterHeaders,
  RecordBatchBuilder,
  type RecordHeader,
  type RecordInput,
  readDeadLetterOrigin,
  withoutDeadLetterHeaders
} from '@streambus/protocol/records'
import { shareGroupSettings } from '../config/share-group.ts'
import { topicSettings } from '../config/topic.ts'
import type { ArchiveCause } from '../coordinator/group/share-state/in-flight-record.ts'
import type { PartitionName, PartitionWriter } from '../partition-access/partition-access.ts'
import { asOutcome, DataAccessError } from '../partition-access/partition-access.ts'
import { PEER_BATCH_BYTES_MAX } from '../partition-access/peer-access.ts'
import { type DeadLetter, type DeadLetterSink, DeadLetterTopicError, type LetterPosition } from './dead-letter.ts'
import { type DeadLetterTopicOptions, deadLetterTopic, isDeadLetterTopic } from './dead-letter-topic.ts'
import type { SharePartitionName } from './share-reporter.ts'

/** The maximum size of a batch of several dead letters, unless max.message.bytes is lower. */
const BATCH_BYTES_MAX = 1024 * 1024
/** Limits how often a record is dead-lettered again, in case groups consume each other's dead-letter topics. */
const HOPS_MAX = 8

const CAUSE_MESSAGES: Readonly<Record<ArchiveCause, string>> = {
  rejected: 'A worker rejected the record.',
  exhausted: 'The record reached share.delivery.count.limit.',
  invalid_delay: 'The streambus.delay.ms header is invalid.'
}

/** The produce errors that a single dead letter can cause, with their remedies. */
const RECORD_ERROR_REMEDIES: Partial<Record<ErrorName, string>> = {
  MESSAGE_TOO_LARGE: "raise its max.message.bytes, or turn off the group's errors.deadletterqueue.copy.record.enable",
  RECORD_LIST_TOO_LARGE: 'raise its segment.bytes',
  INVALID_RECORD: 'use a dead-letter topic without compaction and schema validation'
}

export interface DeadLetterWriterOptions extends DeadLetterTopicOptions {
  readonly writer: Pick<PartitionWriter, 'append'>
  readonly clock: Pick<Clock, 'wallMs'>
}

interface TargetPartition extends PartitionName {
  readonly maxMessageBytes: number
}

interface Entry {
  readonly letter: DeadLetter
  readonly record: RecordInput
  /** The error's headers, which follow those of `record`. They are omitted, last first, if the letter is too large. */
  readonly errorHeaders: readonly RecordHeader[]
  readonly hops: number
}

/** Maps each dead letter to its position once it is durable, or to the reason why it failed. */
type Outcomes = Map<DeadLetter, LetterPosition | string>

export class DeadLetterWriter implements DeadLetterSink {
  readonly #options: DeadLetterWriterOptions

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options
  }

  async write(sharePartition: SharePartitionName, letters: readonly DeadLetter[]): Promise<(LetterPosition | Error)[]> {
    const { controller, settings } = this.#options
    const group = shareGroupSettings(controller.image.configsOf('group', sharePartition.groupId), settings())
    const name = group.deadLetterTopic
    if (name === null)
      return letters.map(() => new Error(`group ${sharePartition.groupId} no longer has a dead-letter topic`))
    // These records are in the dead-letter topic already. A copy would be delivered to the group again, endlessly.
    if (name === sharePartition.topic)
      return letters.map(({ record: { offset } }) => ({ partition: sharePartition.partition, offset }))
    const outcomes: Outcomes = new Map()
    const message = (problem: string): string => `dead-letter topic ${name} cannot be written: ${problem}`
    let topicError: Error | null = null
    try {
      const target = await this.#targetOf(name, sharePartition)
      const entries = letters.map(letter => this.#entryOf(letter, sharePartition, group.copiesDeadLetters))
      for (const { letter } of entries.filter(({ hops }) => hops > HOPS_MAX)) outcomes.set(letter, cycleProblem(letter))
      const writableEntries = entries.filter(({ letter }) => !outcomes.has(letter))
      for (const batch of batchesOf(writableEntries, target)) await this.#append(target, batch, outcomes)
    } catch (error) {
      topicError = new DeadLetterTopicError(message((error as Error).message))
    }
    return letters.map(letter => {
      const outcome = outcomes.get(letter)
      if (outcome === undefined) return topicError as Error
      return typeof outcome === 'string' ? new Error(message(outcome)) : outcome
    })
  }

  /** Maps each source partition to one dead-letter partition, without a fallback, to keep dead letters in order. */
  async #targetOf(name: string, sharePartition: SharePartitionName): Promise<TargetPartition> {
    const { partitions, configs } = await deadLetterTopic(this.#options, name, sharePartition.topic)
    const { maxMessageBytes } = topicSettings(configs, this.#options.settings())
    return { topic: name, partition: sharePartition.partition % partitions.length, maxMessageBytes }
  }

  #entryOf(letter: DeadLetter, { groupId, topic, partition }: SharePartitionName, isCopied: boolean): Entry {
    const { record: original, deliveryCount, cause } = letter
    const source = this.#options.controller.image.topicByName(topic)
    const previousOrigin = isDeadLetterTopic(source) ? readDeadLetterOrigin(original.headers) : null
    const hops = previousOrigin === null ? 0 : previousOrigin.hops + 1
    const origin = { topic, topicId: source?.id ?? null, partition, offset: original.offset }
    const headers = deadLetterHeaders({
      ...origin,
      group: groupId,
      deliveryCount,
      message: causeMessage(letter),
      hops
    })
    // With the original timestamp, retention could delete the dead letter at once, or the topic could reject it.
    const timestamp = Math.floor(this.#options.clock.wallMs())
    const errorHeaders = letter.error === null ? [] : deadLetterErrorHeaders(letter.error)
    if (!isCopied) return { letter, hops, errorHeaders, record: { headers, timestamp } }
    // A valid delay has passed, and must not hold the letter back from a share group that reads it.
    const ownHeaders = withoutDeadLetterHeaders(original.headers).filter(
      ({ key }) => cause === 'invalid_delay' || (key !== DELAY_HEADER && key !== ADDED_HEADER)
    )
    const copy = {
      key: original.key,
      value: original.value,
      headers: [...ownHeaders, ...headers]
    }
    return { letter, hops, errorHeaders, record: { ...copy, timestamp } }
  }

  /**
   * Appends a batch. If a single record may have caused its rejection, retries each half separately. Other errors are
   * thrown, so that later dead letters do not overtake these.
   */
  async #append(target: TargetPartition, entries: readonly Entry[], outcomes: Outcomes): Promise<void> {
    const { topic, partition, maxMessageBytes } = target
    const builder = new RecordBatchBuilder()
    for (const entry of entries) builder.append(recordOf(entry))
    const batch = builder.buildWithin(Math.min(maxMessageBytes, PEER_BATCH_BYTES_MAX))
    const result =
      batch.length > maxMessageBytes
        ? new DataAccessError('MESSAGE_TOO_LARGE', `it needs ${batch.length} bytes, the limit is ${maxMessageBytes}`)
        : await this.#options.writer.append({ topic, partition, batch }).catch(asOutcome)
    if (!(result instanceof DataAccessError)) {
      for (const [index, { letter }] of entries.entries()) outcomes.set(letter, { partition, offset: result + index })
      return
    }
    const reason = `${result.errorName}, ${result.message.replace(/\.$/, '')}`
    const remedy = RECORD_ERROR_REMEDIES[result.errorName]
    if (remedy === undefined)
      throw new Error(`partition ${partition} is unavailable (${reason}): check it with streambus cluster health`)
    if (entries.length === 1) {
      const [entry] = entries as [Entry]
      const { letter, errorHeaders } = entry
      if (errorHeaders.length > 0 && result.errorName !== 'INVALID_RECORD')
        return this.#append(target, [{ ...entry, errorHeaders: errorHeaders.slice(0, -1) }], outcomes)
      outcomes.set(letter, `it rejects the letter for offset ${letter.record.offset} (${reason}): ${remedy}`)
      return
    }
    const half = Math.ceil(entries.length / 2)
    await this.#append(target, entries.slice(0, half), outcomes)
    await this.#append(target, entries.slice(half), outcomes)
  }
}

function causeMessage({ cause, record, error }: DeadLetter): string {
  if (cause === 'exhausted' && error === null)
    return `${CAUSE_MESSAGES.exhausted} No error is stored, so its last consumer may have crashed.`
  const hasDueTime = cause === 'invalid_delay' && !record.headers.some(({ key }) => key === DELAY_HEADER)
  return hasDueTime ? `The ${ADDED_HEADER} header is invalid.` : CAUSE_MESSAGES[cause]
}

function recordOf({ record, errorHeaders }: Entry): RecordInput {
  return { ...record, headers: [...(record.headers ?? []), ...errorHeaders] }
}

function cycleProblem({ record }: DeadLetter): string {
  const problem = `the record at offset ${record.offset} has passed through more than ${HOPS_MAX} dead-letter topics`
  return `${problem}: remove errors.deadletterqueue.topic.name from a group that consumes one`
}

/** Splits the entries into batches. A dead letter that exceeds the size limit gets its own batch. */
function batchesOf(entries: readonly Entry[], { maxMessageBytes }: TargetPartition): Entry[][] {
  const bytesMax = Math.min(maxMessageBytes, BATCH_BYTES_MAX)
  const batches: Entry[][] = []
  const builder = new RecordBatchBuilder()
  for (const entry of entries) {
    const record = recordOf(entry)
    if (batches.length === 0 || builder.sizeInBytes + builder.sizeOf(record) > bytesMax) {
      builder.reset()
      batches.push([])
    }
    builder.append(record)
    batches.at(-1)?.push(entry)
  }
  return batches
}
