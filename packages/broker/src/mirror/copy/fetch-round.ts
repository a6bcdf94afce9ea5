// Sends one Fetch request to a broker of the source, and applies the response to its partitions.
import { ConfigResourceType } from '@streambus/admin'
import { AssertionError, type Clock, mark } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import { check, fetchVersion } from '@streambus/client'
import { describeConfigsApi, Errors, fetchApi, listOffsetsApi, metadataApi } from '@streambus/protocol'
import { hasLegacyMessages, toRecordBatches } from '@streambus/protocol/records'
import type { Connection } from '@streambus/wire-client'
import { LONG_MAX } from '../../config/setting.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { changeMetadata, type MirrorContext } from '../context.ts'
import { recordSettingValue } from '../link/topic-settings.ts'
import { CopyFailure, type FetchPosition, type PartitionCopy, type PartitionResponse } from './partition-copy.ts'
import { type SourceBatches, UNKNOWN_EPOCH } from './source-batches.ts'

const LAST_EPOCH_SINCE = 12
const TOPIC_ID_SINCE = 13
const LATEST = -1
const EARLIEST = -2
const PARTITION_BYTES_MAX = 1024 * 1024
const SLICE_MS = 5
/** The values of message.format.version that mean format v0 or v1. */
const LEGACY_FORMAT = /^0\.(8|9|10)\./

export interface Fetched {
  readonly copy: PartitionCopy
  readonly position: FetchPosition
  readonly response: PartitionResponse
}

export interface FetchRound {
  /** In the order of the request. */
  readonly requested: readonly Omit<Fetched, 'response'>[]
  readonly fetched: readonly Fetched[]
  /** The size of the records as the source has sent them. */
  readonly bytes: number
  readonly throttleTimeMs: number
}

type Checked = Fetched & { readonly batches: SourceBatches | null }

/** Fetches as a read_uncommitted consumer. The source fills the response in the order of `copies`. */
export async function fetchFrom(
  clock: Clock,
  connection: Connection,
  copies: readonly PartitionCopy[],
  { maxWaitMs, maxBytes }: { readonly maxWaitMs: number; readonly maxBytes: number }
): Promise<FetchRound> {
  const version = copies.reduce((min, copy) => Math.min(min, fetchVersion(connection, copy.sourceTopicId)), Infinity)
  const keyOf = ({ topic, topicId }: { topic: string; topicId: string }, index: number): string =>
    `${version >= TOPIC_ID_SINCE ? topicId : topic} ${index}`
  const requested = new Map<string, Omit<Fetched, 'response'>>()
  const topics = copies.map(copy => {
    const topic = { topic: copy.replica.topic, topicId: copy.sourceTopicId }
    const position = copy.position(connection)
    requested.set(keyOf(topic, copy.replica.index), { copy, position })
    const partition = {
      partition: copy.replica.index,
      currentLeaderEpoch: copy.route?.leaderEpoch ?? UNKNOWN_EPOCH,
      fetchOffset: position.fetchOffset,
      lastFetchedEpoch: version >= LAST_EPOCH_SINCE ? position.lastFetchedEpoch : UNKNOWN_EPOCH,
      partitionMaxBytes: Math.max(PARTITION_BYTES_MAX, Math.floor(maxBytes / copies.length))
    }
    return { ...topic, partitions: [partition] }
  })
  const fields = { maxWaitMs, minBytes: 1, maxBytes, includePurgedOffset: true }
  const result = await connection.send(fetchApi, { ...fields, topics, forgottenTopicsData: [] }, { version })
  check('the source', result)
  if (version < TOPIC_ID_SINCE && result.responses.length > 0) await checkTopicIds(connection, copies)
  const fetched = result.responses.flatMap(topic =>
    topic.partitions.flatMap(response => {
      const request = requested.get(keyOf(topic, response.partitionIndex))
      return request === undefined ? [] : [{ ...request, response }]
    })
  )
  const bytes = fetched.reduce((sum, { response }) => sum + (response.records?.length ?? 0), 0)
  const { throttleTimeMs } = result
  return { requested: [...requested.values()], fetched: await convertLegacy(clock, fetched), bytes, throttleTimeMs }
}

/** Converts messages of format v0 and v1 into batches. A corrupt one interrupts its partition. */
async function convertLegacy(clock: Clock, fetched: readonly Fetched[]): Promise<Fetched[]> {
  const pause = timeSlicer(clock, SLICE_MS)
  const converted = [...fetched]
  for (const [index, { copy, position, response }] of fetched.entries()) {
    if (response.records === null || !hasLegacyMessages(response.records)) continue
    const batches: Buffer[] = []
    try {
      for (const batch of toRecordBatches(response.records, position.fetchOffset)) {
        batches.push(batch)
        await pause()
      }
    } catch (error) {
      const remedy = 'Delete the records up to that offset at the source, or exclude the topic'
      copy.interrupt(new Error(`${(error as Error).message}. ${remedy}`))
    }
    converted[index] = { copy, position, response: { ...response, records: Buffer.concat(batches) } }
  }
  return converted
}

/**
 * Finds the partition whose batch made a response exceed the quota. It is the first one in the request that has new
 * records, because the source ignores the response's size limit only for that partition's first batch.
 */
export async function firstBehind(
  connection: Connection,
  { requested }: FetchRound
): Promise<PartitionCopy | undefined> {
  const copies = requested.map(({ copy }) => copy)
  const endOf = await listOffsets(connection, copies, LATEST)
  return requested.find(({ copy, position }) => {
    try {
      return endOf(copy) > position.fetchOffset
    } catch {
      // The error can be ignored here, because the next Fetch response that is not withheld reports it.
      return false
    }
  })?.copy
}

/** Before Kafka 3.1, Fetch identifies topics by name, so a response may have the records of a re-created topic. */
async function checkTopicIds(connection: Connection, copies: readonly PartitionCopy[]): Promise<void> {
  const topics = Array.from(new Set(copies.map(({ replica }) => replica.topic)), name => ({ name }))
  const response = await connection.send(metadataApi, { topics, allowAutoTopicCreation: false })
  const topicIds = new Map(response.topics.map(({ name, topicId }) => [name, topicId]))
  for (const copy of copies)
    if (topicIds.get(copy.replica.topic) !== copy.sourceTopicId)
      copy.interrupt(new Error('the source no longer has the id of the topic'))
}

/** Checks and appends the responses. Resolves with the number of bytes appended. */
export async function applyFetched(
  context: MirrorContext,
  connection: Connection,
  fetched: readonly Fetched[]
): Promise<number> {
  const checked: Checked[] = []
  const outOfRange: Fetched[] = []
  forEachActive(fetched, each => {
    const { copy, position, response } = each
    if (response.errorCode === Errors.OFFSET_OUT_OF_RANGE.code) return void outOfRange.push(each)
    check('the source', response)
    checked.push({ ...each, batches: copy.check(position, response) })
  })
  const compacted = checked.filter(
    ({ copy, batches }) => batches?.hasGap || (batches && copy.replica.settings.isCompacted)
  )
  if (compacted.length > 0) await checkCompaction(connection, compacted)
  const unstored = checked.filter(({ copy, position, batches }) => copy.sourceLogFor(position, batches) !== null)
  if (unstored.length > 0) await storeSourceLogs(context, unstored)
  let bytes = 0
  forEachActive(checked, ({ copy, position, batches }) => {
    if (batches === null || copy.writeProblem !== null) return
    copy.append(position, batches)
    bytes += batches.bytes.length
  })
  if (outOfRange.length > 0) await explainOutOfRange(connection, outOfRange)
  return bytes
}

/** False if the partition was rerouted, or if its log has grown, as when the source lists it twice in a response. */
function isCurrent({ copy, position }: Fetched): boolean {
  return copy.route === position.route && copy.replica.log.logEndOffset === position.logEndOffset
}

/** Skips stopped partitions and stale responses. An error interrupts only its own partition. */
function forEachActive<T extends Fetched>(items: readonly T[], apply: (item: T) => void): void {
  for (const item of items) {
    try {
      // The mirror may be resumed before the next step, which must not append a response that this step has not
      // checked. Without a route, the response is stale in all later steps.
      if (!item.copy.isActive) item.copy.route = null
      else if (isCurrent(item)) apply(item)
    } catch (error) {
      if (error instanceof AssertionError) throw error
      item.copy.interrupt(error as Error)
    }
  }
}

/**
 * Reads the source's compaction settings, because the copy's may be stale. Records that were written after the source
 * reduced its compaction must wait until that change is copied, or the cleaner here could remove them.
 */
async function checkCompaction(connection: Connection, fetched: readonly Checked[]): Promise<void> {
  const names = ['cleanup.policy', 'delete.retention.ms', 'min.compaction.lag.ms']
  const settingOf = await describeSettings(connection, fetched, names)
  forEachActive(fetched, ({ copy, response, batches }) => {
    const valueOf = (name: string): string => recordSettingValue(name, settingOf(copy, name))
    const { isCompacted, log } = copy.replica.settings
    const lagMs = Math.min(Number(valueOf('min.compaction.lag.ms')), LONG_MAX)
    const keepsMore = !valueOf('cleanup.policy').includes('compact') || lagMs > log.minCompactionLagMs
    if (isCompacted && keepsMore) throw new Error("the source's new compaction settings are not copied yet")
    if (batches?.hasGap) copy.checkGap(response, Number(valueOf('delete.retention.ms')))
  })
}

/** Resolves with a function that returns the value of a topic's setting at the source, or throws the topic's error. */
async function describeSettings(
  connection: Connection,
  fetched: readonly Fetched[],
  configurationKeys: readonly string[]
): Promise<(copy: PartitionCopy, name: string) => string | null> {
  const resources = [...new Set(fetched.map(({ copy }) => copy.replica.topic))].map(resourceName => ({
    resourceType: ConfigResourceType.topic,
    resourceName,
    configurationKeys
  }))
  const { results } = await connection.send(describeConfigsApi, { resources })
  const byTopic = new Map(results.map(result => [result.resourceName, result]))
  return (copy, name) => {
    const result = byTopic.get(copy.replica.topic)
    check("the source topic's settings", result)
    return result.configs.find(each => each.name === name)?.value ?? null
  }
}

async function storeSourceLogs(context: MirrorContext, checked: readonly Checked[]): Promise<void> {
  const result = await changeMetadata(context, () => {
    const records: MetadataRecord[] = []
    forEachActive(checked, ({ copy, position, batches }) => {
      const { topicId, index } = copy.replica
      const source = copy.sourceLogFor(position, batches)
      if (source !== null) records.push({ type: 'mirror-partition', topicId, index, source })
    })
    return records
  })
  check("storing the source's leader epochs", result)
}

/** Kafka's OFFSET_OUT_OF_RANGE has no offsets, so they are requested separately. */
async function explainOutOfRange(connection: Connection, fetched: readonly Fetched[]): Promise<void> {
  const copies = fetched.map(({ copy }) => copy)
  const startOf = await listOffsets(connection, copies, EARLIEST)
  const endOf = await listOffsets(connection, copies, LATEST)
  const inRange: Fetched[] = []
  forEachActive(fetched, each => {
    const { copy, position } = each
    const { logEndOffset } = copy.replica.log
    if (endOf(copy) < logEndOffset) {
      mark('a mirror finds its source truncated')
      const message = `the source was truncated to offset ${endOf(copy)}, but the copy ends at ${logEndOffset}`
      throw new CopyFailure('truncated', message)
    }
    copy.sourceStartOffset = startOf(copy)
    if (copy.sourceStartOffset <= position.fetchOffset) inRange.push(each)
  })
  if (inRange.length === 0) return
  const settingOf = await describeSettings(connection, inRange, ['message.format.version'])
  forEachActive(inRange, ({ copy, position: { route, fetchOffset, lastFetchedEpoch } }) => {
    // Kafka forgets the leader epochs of a topic that is set back to an old format, and then rejects every
    // `lastFetchedEpoch`. So the copy stops sending it.
    if (LEGACY_FORMAT.test(settingOf(copy, 'message.format.version') ?? ''))
      copy.uncheckedEpoch = route?.leaderEpoch ?? null
    throw new Error(`the source has no offset ${fetchOffset} after leader epoch ${lastFetchedEpoch}`)
  })
}

/** Resolves with a function that returns a partition's offset, or throws its error. */
async function listOffsets(
  connection: Connection,
  copies: readonly PartitionCopy[],
  timestamp: number
): Promise<(copy: PartitionCopy) => number> {
  const topics = [...Map.groupBy(copies, copy => copy.replica.topic)].map(([name, partitions]) => ({
    name,
    partitions: partitions.map(({ replica, route }) => ({
      partitionIndex: replica.index,
      currentLeaderEpoch: route?.leaderEpoch ?? UNKNOWN_EPOCH,
      timestamp
    }))
  }))
  const response = await connection.send(listOffsetsApi, { replicaId: -1, topics })
  const results = new Map(
    response.topics.flatMap(({ name, partitions }) => partitions.map(each => [`${name} ${each.partitionIndex}`, each]))
  )
  return ({ replica }) => {
    const result = results.get(`${replica.topic} ${replica.index}`)
    check('the source', result)
    if (result.offset < 0) throw new Error("the source does not report the partition's offsets")
    return result.offset
  }
}
