// `streambus queues`: lists, describes, resets and deletes job queues (share groups).

import { deleteShareGroups, SHARE_OFFSETS } from '@streambus/admin'
import { sortQueues } from '@streambus/admin/list-order'
import {
  adminQueues,
  fateCountsText,
  kafkaQueues,
  type Queue,
  type QueueDetails,
  type QueuePartition,
  type QueueReader,
  type QueueStats,
  type Queues
} from '@streambus/admin/monitoring'
import { formatDuration, partialNotice, printable, UNKNOWN } from '@streambus/base/format'
import { DEAD_LETTER_SETTING } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { bold, type Column, printFields, printJson, printTable } from '../output/table.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from '../output/watch.ts'
import type { Sink } from '../sink.ts'
import { deleteConfirmed, type GroupDeleteOptions } from './group-delete.ts'
import { type GroupResetOptions, resetOffsets } from './group-reset-offsets.ts'
import { printSchedules, type QueueSchedules, readSchedules } from './queue-schedules.ts'

export function queuesList(call: QueuesCall): Promise<number> {
  return showQueues(call, reader => reader.list(), printQueues)
}

export function queuesDescribe(call: QueuesCall): Promise<number> {
  return showQueues(
    call,
    async (reader, cluster) => {
      const { queues, missingBrokers } = await reader.describe([...new Set(call.args)])
      const descriptions = queues.map(async queue => ({ ...queue, ...(await readSchedules(cluster, queue)) }))
      return { queues: await Promise.all(descriptions), missingBrokers }
    },
    (sink, queues) => {
      for (const [index, queue] of queues.entries()) {
        if (index > 0) sink.line('')
        printQueue(sink, queue)
      }
    }
  )
}

/** Shows new start offsets for a share group, and sets them with --execute. */
export function queuesResetOffsets(call: Call<GroupResetOptions>): Promise<number> {
  return resetOffsets(call, SHARE_OFFSETS)
}

export function queuesDelete(call: Call<GroupDeleteOptions>): Promise<number> {
  return deleteConfirmed(call, 'the state of all unfinished jobs', deleteShareGroups)
}

type QueuesCall = Call<WatchOptions & AdminOption>

/** The admin API timeout, which exceeds the time that a broker waits for the other brokers. */
const ADMIN_TIMEOUT_MS = 10_000
const NO_QUEUES = 'no queues; a queue is a share group, which is created by its setup or its first worker'

interface QueueSource {
  readonly reader: QueueReader
  readonly notices: readonly string[]
}

async function showQueues<Each extends Queue>(
  call: QueuesCall,
  read: (reader: QueueReader, cluster: ClusterClient) => Promise<Queues<Each>>,
  print: (sink: Sink, queues: readonly Each[]) => void
): Promise<number> {
  const { io, options } = call
  let source: QueueSource | null = null
  const readQueues = async (cluster: ClusterClient) => {
    source ??= await sourceOf(call, cluster)
    const { queues, missingBrokers } = await read(source.reader, cluster)
    const emptyNotice = queues.length === 0 && missingBrokers.length === 0 && options.json !== true ? [NO_QUEUES] : []
    return { queues, missingBrokers, notices: [...source.notices, ...partialNotice(missingBrokers), ...emptyNotice] }
  }
  if (isWatching(call)) {
    return watchCluster(call, call.args.join(', ') || 'queues', async cluster => {
      const { queues, notices } = await readQueues(cluster)
      return [...notices, ...(queues.length === 0 ? [] : printedLines(io.stdout, sink => print(sink, queues)))]
    })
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
async function sourceOf(call: QueuesCall, cluster: ClusterClient): Promise<QueueSource> {
  const fallback = (reason: string): QueueSource => ({
    reader: kafkaQueues(cluster),
    notices: [`job states, ages and retries are unknown: ${reason}`]
  })
  const { address, missing } = await findAdminPort(call)
  if (address === null) return fallback(`the admin port ${missing}`)
  const { clusterId } = await cluster.metadata([])
  return adminQueues({ address, timeoutMs: Math.min(call.options.timeout, ADMIN_TIMEOUT_MS) }, clusterId).then(
    reader => ({ reader, notices: [] }),
    (error: Error) => fallback(error.message)
  )
}

function countColumn<Row>(title: string, read: (row: Row) => number | null | undefined): Column<Row> {
  return { title, value: row => read(row) ?? UNKNOWN, align: 'right' }
}

const STATS_COLUMNS: readonly Column<QueueStats>[] = [
  countColumn('BACKLOG', row => row.backlog),
  { title: 'OLDEST', value: ageText, align: 'right' },
  countColumn('READY', row => row.jobs?.ready),
  countColumn('IN FLIGHT', row => row.jobs?.inFlight),
  { ...countColumn<QueueStats>('DELAYED', row => row.jobs?.delayed), canOmit: true },
  { ...countColumn<QueueStats>('RETRIES', row => row.totals?.retried), canOmit: true }
]

function printQueues(sink: Sink, queues: readonly Queue[]): void {
  const columns: readonly Column<Queue>[] = [
    { title: 'GROUP', value: row => row.group, canTruncate: true },
    ...(queues.some(({ paused }) => paused)
      ? [{ title: 'PAUSED', value: (row: Queue) => (row.paused ? 'yes' : '-') }]
      : []),
    countColumn('WORKERS', row => row.workers),
    ...STATS_COLUMNS,
    countColumn('DEAD', row => row.fates?.deadJobs ?? row.totals?.deadLettered),
    { title: 'TOPICS', value: row => row.topics.join(',') || '-', canTruncate: true, canOmit: true }
  ]
  const failingFirst = sortQueues(queues, ({ group, workers, jobs, retentionHeadroomSeconds, ...queue }) => ({
    ...queue,
    id: group,
    workerCount: workers,
    isPaused: queue.paused === true,
    deadJobs: queue.fates?.deadJobs ?? 0,
    jobs: jobs && { ...jobs, deadLettersPending: jobs.deadLetterPending },
    headroomSeconds: retentionHeadroomSeconds
  }))
  printTable(sink, failingFirst, columns)
}

function printQueue(sink: Sink, queue: QueueDetails & QueueSchedules): void {
  const { group, partitions, members } = queue
  sink.line(bold(sink, `Queue ${printable(group)}`))
  printFields(sink, summaryFields(queue))
  const columns: readonly Column<QueuePartition>[] = [
    { title: 'TOPIC', value: row => row.topic, canTruncate: true },
    countColumn('PARTITION', row => row.partition),
    countColumn('START', row => row.startOffset),
    ...STATS_COLUMNS
  ]
  if (partitions.length > 0) {
    sink.line('')
    printTable(sink, partitions, columns)
  }
  printSchedules(sink, queue.schedules ?? [])
  if (members.length === 0) return
  sink.line('')
  printTable(sink, members, [
    { title: 'WORKER', value: row => row.clientId, canTruncate: true },
    { title: 'HOST', value: row => row.clientHost },
    { title: 'MEMBER', value: row => row.memberId, canTruncate: true, canOmit: true },
    { title: 'TOPICS', value: row => row.topics.join(',') || '-', canTruncate: true }
  ])
}

function summaryFields(queue: QueueDetails & QueueSchedules): (readonly [string, string | number])[] {
  const {
    workers,
    backlog,
    knownBacklog,
    jobs,
    totals,
    fates = null,
    settings,
    retentionHeadroomSeconds: headroom
  } = queue
  const deadLetterTopic = settings?.find(({ name }) => name === DEAD_LETTER_SETTING)?.value
  const overrides = settings?.filter(({ name, isDefault }) => !isDefault && name !== DEAD_LETTER_SETTING) ?? []
  const rows: (readonly [string, string | number | null])[] = [
    ['paused', queue.paused ? 'yes: workers get no jobs until streambus queues resume' : null],
    ['workers', workers],
    ['backlog', backlog ?? `unknown (at least ${knownBacklog})`],
    ['runnable', jobs && `${jobs.ready} ready, ${jobs.inFlight} in flight`],
    ['waiting', jobs && `${jobs.delayed} delayed, ${jobs.backingOff} backing off, ${jobs.blocked} blocked`],
    ['oldest job', jobs && ageText(queue)],
    ['retention', headroom === null ? null : `may delete an unfinished job in ${formatDuration(headroom * 1000)}`],
    ['outcomes so far', fates && fateCountsText(fates)],
    ['dead jobs', fates && `${fates.deadJobs} neither retried nor discarded`],
    ['last completion', fates?.lastFinishedAt ?? null],
    ['attempts', totals && `${totals.delivered} started, ${totals.completed} completed, ${totals.retried} retried`],
    ['dead letters', totals && `${totals.deadLettered} written, ${jobs?.deadLetterPending ?? UNKNOWN} pending`],
    ['lost', totals && `${totals.discarded} discarded, ${totals.deleted} deleted unfinished`],
    ['counted since', totals && 'the last broker restart or leader change (the three lines above)'],
    ['dead-letter topic', deadLetterTopic === '' ? 'none: failed jobs are discarded' : (deadLetterTopic ?? null)],
    ['schedules', queue.schedulesError && `unknown: ${queue.schedulesError}`],
    ...overrides.map(({ name, value }) => ['setting', `${name}=${value}`] as const)
  ]
  return rows.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
}

function ageText({ oldestAgeSeconds: seconds }: QueueStats): string {
  if (seconds === 0) return '-'
  return seconds === null ? UNKNOWN : formatDuration(seconds * 1000)
}
