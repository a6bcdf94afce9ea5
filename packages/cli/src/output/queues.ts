// Reads and prints job queues, once or with --watch until interrupted.
import { formatDuration, partialNotice, printable, UNKNOWN } from '@streambus/admin/format'
import {
  adminQueues,
  kafkaQueues,
  type Queue,
  type QueueDetails,
  type QueuePartition,
  type QueueReader,
  type QueueStats,
  type Queues
} from '@streambus/admin/monitoring'
import type { ClusterClient } from '@streambus/wire-client'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import type { Sink } from '../sink.ts'
import { bold, type Column, printFacts, printJson, printTable } from './table.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from './watch.ts'

export type QueuesCall = Call<WatchOptions & AdminOption>

/** The admin API timeout, which exceeds the time that a broker waits for the other brokers. */
const ADMIN_TIMEOUT_MS = 10_000
const NO_QUEUES = 'no queues; a queue is a share group, which is created by its setup or its first worker'

interface Source {
  readonly reader: QueueReader
  readonly notices: readonly string[]
}

export async function showQueues<Each extends Queue>(
  call: QueuesCall,
  read: (reader: QueueReader) => Promise<Queues<Each>>,
  print: (sink: Sink, queues: readonly Each[]) => void
): Promise<number> {
  const { io, options } = call
  let source: Source | null = null
  const readQueues = async (cluster: ClusterClient) => {
    source ??= await sourceOf(call, cluster)
    const { queues, missingBrokers } = await read(source.reader)
    const none = queues.length === 0 && missingBrokers.length === 0 && options.json !== true ? [NO_QUEUES] : []
    return { queues, missingBrokers, notices: [...source.notices, ...partialNotice(missingBrokers), ...none] }
  }
  if (isWatching(call)) {
    const frame = async (cluster: ClusterClient): Promise<string[]> => {
      const { queues, notices } = await readQueues(cluster)
      return [...notices, ...(queues.length === 0 ? [] : printedLines(io.stdout, sink => print(sink, queues)))]
    }
    await watchCluster(call, { what: call.args.join(', ') || 'queues', frame })
    return ExitCode.ok
  }
  const { queues, missingBrokers, notices } = await withCluster(call, readQueues)
  for (const notice of notices) io.stderr.line(`streambus: ${notice}`)
  if (options.json)
    printJson(
      io.stdout,
      queues.map(queue => ({ ...queue, missingBrokers }))
    )
  else if (queues.length > 0) print(io.stdout, queues)
  return ExitCode.ok
}

/** The admin API if it is usable, otherwise the Kafka protocol. */
async function sourceOf(call: QueuesCall, cluster: ClusterClient): Promise<Source> {
  const fallback = (why: string): Source => ({
    reader: kafkaQueues(cluster),
    notices: [`job states, ages and retries are unknown: ${why}`]
  })
  const { address, missing } = await findAdminPort(call)
  if (address === null) return fallback(`the admin port ${missing}`)
  const { clusterId } = await cluster.metadata([])
  return adminQueues({ address, timeoutMs: Math.min(call.options.timeout, ADMIN_TIMEOUT_MS) }, clusterId).then(
    reader => ({ reader, notices: [] }),
    (error: Error) => fallback(error.message)
  )
}

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

function count<Row>(title: string, read: (row: Row) => number | null | undefined): Column<Row> {
  return { title, value: row => read(row) ?? UNKNOWN, align: 'right' }
}

const STATS_COLUMNS: readonly Column<QueueStats>[] = [
  count('BACKLOG', row => row.backlog),
  { title: 'OLDEST', value: ageText, align: 'right' },
  count('READY', row => row.jobs?.ready),
  count('IN FLIGHT', row => row.jobs?.inFlight),
  { ...count<QueueStats>('DELAYED', row => row.jobs?.delayed), canOmit: true },
  { ...count<QueueStats>('RETRIES', row => row.totals?.retried), canOmit: true },
  { ...count<QueueStats>('DEAD', row => row.totals?.deadLettered), canOmit: true }
]

export function printQueues(sink: Sink, queues: readonly Queue[]): void {
  const columns: readonly Column<Queue>[] = [
    { title: 'GROUP', value: row => row.group, canTruncate: true },
    count('WORKERS', row => row.workers),
    ...STATS_COLUMNS,
    { title: 'TOPICS', value: row => row.topics.join(',') || '-', canTruncate: true, canOmit: true }
  ]
  printTable(sink, columns, queues)
}

export function printQueue(sink: Sink, queue: QueueDetails): void {
  const { group, partitions, members } = queue
  sink.line(bold(sink, `Queue ${printable(group)}`))
  printFacts(sink, facts(queue))
  const columns: readonly Column<QueuePartition>[] = [
    { title: 'TOPIC', value: row => row.topic, canTruncate: true },
    count('PARTITION', row => row.partition),
    count('START', row => row.startOffset),
    ...STATS_COLUMNS
  ]
  if (partitions.length > 0) {
    sink.line('')
    printTable(sink, columns, partitions)
  }
  if (members.length === 0) return
  sink.line('')
  printTable(
    sink,
    [
      { title: 'WORKER', value: row => row.clientId, canTruncate: true },
      { title: 'HOST', value: row => row.clientHost },
      { title: 'MEMBER', value: row => row.memberId, canTruncate: true, canOmit: true },
      { title: 'TOPICS', value: row => row.topics.join(',') || '-', canTruncate: true }
    ],
    members
  )
}

function facts(queue: QueueDetails): (readonly [string, string | number])[] {
  const { workers, backlog, knownBacklog, jobs, totals, settings, retentionHeadroomSeconds: headroom } = queue
  const deadLetterTopic = settings?.find(({ name }) => name === DEAD_LETTER_TOPIC)?.value
  const own = settings?.filter(({ name, isDefault }) => !isDefault && name !== DEAD_LETTER_TOPIC) ?? []
  const all: (readonly [string, string | number | null])[] = [
    ['workers', workers],
    ['backlog', backlog ?? `unknown (at least ${knownBacklog})`],
    ['runnable', jobs && `${jobs.ready} ready, ${jobs.inFlight} in flight`],
    ['waiting', jobs && `${jobs.delayed} delayed, ${jobs.backingOff} backing off, ${jobs.blocked} blocked`],
    ['oldest job', jobs && ageText(queue)],
    ['retention', headroom === null ? null : `may delete an unfinished job in ${formatDuration(headroom * 1000)}`],
    ['delivered', totals && `${totals.delivered}: ${totals.completed} completed, ${totals.retried} retried`],
    ['dead letters', totals && `${totals.deadLettered} written, ${jobs?.deadLetterPending ?? UNKNOWN} pending`],
    ['lost', totals && `${totals.discarded} discarded, ${totals.deleted} deleted unfinished`],
    ['dead-letter topic', deadLetterTopic === '' ? 'none: failed jobs are discarded' : (deadLetterTopic ?? null)],
    ...own.map(({ name, value }) => ['setting', `${name}=${value}`] as const)
  ]
  return all.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
}

function ageText({ oldestAgeSeconds: seconds }: QueueStats): string {
  if (seconds === 0) return '-'
  return seconds === null ? UNKNOWN : formatDuration(seconds * 1000)
}
