// Prints job queues as tables.

import { formatDuration, printable, UNKNOWN } from '@streambus/admin/format'
import { bold, type Column, printFacts, printTable } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import type { Figures, Queue, QueueDetails, QueuePartition } from './queue.ts'

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

function count<Row>(title: string, read: (row: Row) => number | null | undefined): Column<Row> {
  return { title, value: row => read(row) ?? UNKNOWN, align: 'right' }
}

const FIGURES: readonly Column<Figures>[] = [
  count('BACKLOG', row => row.backlog),
  { title: 'OLDEST', value: ageText, align: 'right' },
  count('READY', row => row.jobs?.ready),
  count('IN FLIGHT', row => row.jobs?.inFlight),
  { ...count<Figures>('DELAYED', row => row.jobs?.delayed), drops: true },
  { ...count<Figures>('RETRIES', row => row.totals?.retried), drops: true },
  { ...count<Figures>('DEAD', row => row.totals?.deadLettered), drops: true }
]

export function printQueues(sink: Sink, queues: readonly Queue[]): void {
  const columns: readonly Column<Queue>[] = [
    { title: 'GROUP', value: row => row.group, cuts: true },
    count('WORKERS', row => row.workers),
    ...FIGURES,
    { title: 'TOPICS', value: row => row.topics.join(',') || '-', cuts: true, drops: true }
  ]
  printTable(sink, columns, queues)
}

export function printQueue(sink: Sink, queue: QueueDetails): void {
  const { group, partitions, members } = queue
  sink.line(bold(sink, `Queue ${printable(group)}`))
  printFacts(sink, facts(queue))
  const columns: readonly Column<QueuePartition>[] = [
    { title: 'TOPIC', value: row => row.topic, cuts: true },
    count('PARTITION', row => row.partition),
    count('START', row => row.startOffset),
    ...FIGURES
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
      { title: 'WORKER', value: row => row.clientId, cuts: true },
      { title: 'HOST', value: row => row.clientHost },
      { title: 'MEMBER', value: row => row.memberId, cuts: true, drops: true },
      { title: 'TOPICS', value: row => row.topics.join(',') || '-', cuts: true }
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

function ageText({ oldestAgeSeconds: seconds }: Figures): string {
  if (seconds === 0) return '-'
  return seconds === null ? UNKNOWN : formatDuration(seconds * 1000)
}
