// Compares topics of two clusters: partition counts, retention settings and records.
import { EARLIEST, LATEST, type LogOffsets, listOffsets, logOffsets, type PartitionOffset } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { ConfigResourceType, describeConfigs } from '../requests/configs.ts'
import { type Comparison, compareByKey, compareInOrder } from './compare-logs.ts'
import { type LogRead, readLog } from './read-records.ts'

export interface Mirror {
  readonly source: ClusterClient
  readonly target: ClusterClient
  /** True at the cut-over to the target cluster, when the source must no longer change. */
  readonly isFinal: boolean
  /** The timestamp at which the comparison starts; null compares all records. */
  readonly sinceMs: number | null
  readonly onFetch: (bytes: number) => void
  /** Collects the reasons why the verification fails. */
  readonly problems: string[]
}

export interface PartitionResult extends Comparison {
  readonly topic: string
  readonly partition: number
}

type PartitionsByTopic = ReadonlyMap<string, readonly number[]>
type Settings = ReadonlyMap<string, string>
type Log = Omit<LogRead, 'start' | 'end'>

/** --since always includes this many offsets at the log end: the last record and a possible transaction marker. */
const TAIL_OFFSETS = 2

/** Throws BrokerError if a topic cannot be described. */
export async function topicsOf(cluster: ClusterClient): Promise<PartitionsByTopic> {
  const { topics } = await cluster.retry(() => cluster.metadata(null))
  const sorted = topics.toSorted((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
  return new Map(sorted.map(({ name, partitions }) => [name ?? '', partitions.map((_, index) => index)]))
}

/** Compares each partition up to its end offset at the time of the call. Translates `offsets` to target offsets. */
export async function verifyTopics(
  mirror: Mirror,
  topics: PartitionsByTopic,
  offsets: readonly PartitionOffset[]
): Promise<PartitionResult[]> {
  const { source, target, problems } = mirror
  const endOffsets = await logOffsets(source, topics, LATEST)
  const targetTopics = await topicsOf(target)
  const offsetsOf = Map.groupBy(offsets, ({ topic, partition }) => `${topic}-${partition}`)
  const results: PartitionResult[] = []
  for (const [topic, partitions] of topics) {
    const count = targetTopics.get(topic)?.length
    if (count !== partitions.length) {
      const problem = count === undefined ? 'does not exist' : `has ${count} partition(s), not ${partitions.length},`
      problems.push(`topic ${topic} ${problem} on the target`)
      continue
    }
    const [sourceSettings, targetSettings] = await Promise.all([settingsOf(source, topic), settingsOf(target, topic)])
    problems.push(...retentionProblems(topic, sourceSettings, targetSettings))
    const isCompacted = policyOf(sourceSettings).includes('compact')
    const comparesTimestamps = targetSettings.get('message.timestamp.type') !== 'LogAppendTime'
    for (const partition of partitions) {
      const log = { topic, partition, isCompacted, comparesTimestamps, onFetch: mirror.onFetch }
      const end = endOffsets.get(topic, partition)
      const groupOffsets = (offsetsOf.get(`${topic}-${partition}`) ?? []).map(({ offset }) => offset)
      if (end === null) problems.push(`${topic}-${partition} is offline on the source`)
      else results.push({ topic, partition, ...(await verifyPartition(mirror, log, end, groupOffsets)) })
    }
  }
  if (mirror.isFinal) problems.push(...(await findLateWrites(source, topics, endOffsets)))
  return results
}

async function verifyPartition(mirror: Mirror, log: Log, end: number, offsets: readonly number[]): Promise<Comparison> {
  const { source, target, sinceMs, isFinal, problems } = mirror
  const name = `${log.topic}-${log.partition}`
  const targetLogStart = await offsetAt(target, log, EARLIEST)
  let start = await offsetAt(source, log, EARLIEST)
  let targetStart = targetLogStart
  if (sinceMs !== null) {
    const sinceOffset = await offsetAt(source, log, sinceMs)
    const earliestOffset = [...offsets, end - TAIL_OFFSETS].reduce((a, b) => Math.min(a, b), sinceOffset)
    start = Math.max(start, earliestOffset)
    const firstRecord = await readLog(source, { ...log, start, end }).next()
    targetStart = await offsetAt(target, log, firstRecord.done ? LATEST : Math.max(firstRecord.value.timestamp, 0))
  }
  let readUntil = end
  async function* sourceRecords() {
    readUntil = yield* readLog(source, { ...log, start, end })
  }
  const targetRecords = readLog(target, { ...log, start: targetStart, end: Number.POSITIVE_INFINITY })
  const logs = {
    source: sourceRecords(),
    readNewer: () => readLog(source, { ...log, start: readUntil, end: Number.POSITIVE_INFINITY }),
    target: targetRecords,
    isTargetPartial: targetStart > targetLogStart,
    offsets
  }
  const comparison = await (log.isCompacted ? compareByKey(logs, isFinal) : compareInOrder(logs)).catch(error => {
    throw error instanceof RangeError ? new Error(`${name}: ${error.message}`) : error
  })
  if (comparison.firstMissing !== null) {
    const hint = targetLogStart > 0 ? `; the target has deleted its offsets below ${targetLogStart}` : ''
    problems.push(`${name}: the target lacks the record at source offset ${comparison.firstMissing}${hint}`)
  } else if (isFinal && readUntil < end) {
    problems.push(`${name}: a transaction is open on the source at offset ${readUntil}`)
  }
  return comparison
}

/** The first offset at or after `timestampMs`, or the log end offset if no record is that recent. */
async function offsetAt(cluster: ClusterClient, log: Log, timestampMs: number): Promise<number> {
  const offsets = await listOffsets(cluster, log.topic, { partitions: [log.partition], timestampMs })
  const offset = offsets.get(log.partition) ?? -1
  return offset < 0 && timestampMs >= 0 ? offsetAt(cluster, log, LATEST) : offset
}

async function findLateWrites(
  source: ClusterClient,
  topics: PartitionsByTopic,
  oldEnds: LogOffsets
): Promise<string[]> {
  const newEnds = await logOffsets(source, topics, LATEST)
  return [...topics]
    .filter(([topic, partitions]) => partitions.some(index => newEnds.get(topic, index) !== oldEnds.get(topic, index)))
    .map(([topic]) => `topic ${topic} is still written on the source; stop its producers`)
}

async function settingsOf(cluster: ClusterClient, name: string): Promise<Settings> {
  const entries = await describeConfigs(cluster, { type: ConfigResourceType.topic, name })
  return new Map(entries.map(entry => [entry.name, entry.value ?? '']))
}

function policyOf(settings: Settings): string[] {
  return (settings.get('cleanup.policy') ?? '').split(',').map(each => each.trim())
}

/** Effective values are compared, because a topic also inherits settings from its brokers. */
function retentionProblems(topic: string, source: Settings, target: Settings): string[] {
  const limit = (settings: Settings, name: string): number => {
    const value = Number(settings.get(name) ?? -1)
    return value < 0 || !policyOf(settings).includes('delete') ? Number.POSITIVE_INFINITY : value
  }
  const isSamePolicy = policyOf(source).sort().join() === policyOf(target).sort().join()
  const reducedLimits = ['retention.ms', 'retention.bytes'].filter(name => limit(target, name) < limit(source, name))
  return (isSamePolicy ? reducedLimits : ['cleanup.policy']).map(
    name => `topic ${topic}: ${name} is ${source.get(name)} on the source, but ${target.get(name)} on the target`
  )
}
