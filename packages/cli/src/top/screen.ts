// Lays out the values of `top` as lines for a terminal.
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatSeconds,
  partialNotice,
  UNKNOWN
} from '@streambus/admin/format'
import { statusOf, statusText } from '@streambus/admin/lag'
import { type Column, renderTable } from '../output/table.ts'
import type { BrokerReading } from './cluster.ts'
import type { GroupReading, TopSnapshot, TrafficStats } from './reading.ts'

/** The maximum number of rows in each list. */
const ROWS_MAX = 8
const NONE = '-'

export interface ScreenSize {
  /** Names are truncated so that numbers fit within this width. */
  readonly columns?: number
  /** Lists are shortened to share this height. */
  readonly rows?: number
  /** Include internal topics. */
  readonly internal?: boolean
}

/** Renders the values as terminal lines, starting with `title`. */
export function screenOf(reading: TopSnapshot, title: string, size: ScreenSize = {}): string[] {
  const { columns = Number.POSITIVE_INFINITY, rows = Number.POSITIVE_INFINITY, internal = false } = size
  const topics = reading.topics.filter(({ isInternal }) => internal || !isInternal)
  const head = headerLines(reading, title)
  const lists: readonly List[] = [
    { rows: reading.requests.length, show: lines => list(REQUEST_COLUMNS, reading.requests, { lines, columns }) },
    { rows: topics.length, show: lines => list(TOPIC_COLUMNS, topics, { lines, columns }) },
    { rows: reading.groups.length, show: lines => list(GROUP_COLUMNS, reading.groups, { lines, columns }) }
  ]
  const emptyNotices = ['no requests', 'no topic traffic', 'no consumer groups']
  // Each list also needs a blank line and a header line.
  const lines = distributeLines(
    lists.map(each => Math.min(each.rows, ROWS_MAX + 1)),
    rows - head.length - 2 * lists.length
  )
  return [
    ...head,
    ...lists.flatMap((each, i) => ['', ...(each.rows === 0 ? [emptyNotices[i] ?? ''] : each.show(lines[i] ?? 0))])
  ]
}

interface List {
  readonly rows: number
  /** Renders the list in this many lines below its header. */
  readonly show: (lines: number) => string[]
}

/**
 * Distributes the available lines round-robin among the lists that need more. Each non-empty list gets at least one.
 */
function distributeLines(heights: readonly number[], availableLines: number): number[] {
  const lineCounts = heights.map(lines => Math.min(lines, 1))
  const sum = (counts: readonly number[]): number => counts.reduce((total, lines) => total + lines, 0)
  let remainingLines = Math.min(availableLines, sum(heights)) - sum(lineCounts)
  while (remainingLines > 0) {
    for (const [i, lines] of heights.entries()) {
      if (remainingLines <= 0 || (lineCounts[i] ?? 0) >= lines) continue
      lineCounts[i] = (lineCounts[i] ?? 0) + 1
      remainingLines--
    }
  }
  return lineCounts
}

function headerLines(reading: TopSnapshot, title: string): string[] {
  const { broker, disk, errorsPerSecond, produce, consume, cluster, missingBrokers, hasAllGroups } = reading
  const brokers = cluster?.brokers ?? []
  const clusterLines =
    cluster === null || brokers.length < 2
      ? []
      : [
          ...renderTable(BROKER_COLUMNS, [...brokers, { ...NO_BROKER, ...cluster.total }]),
          '',
          `broker ${broker.id ?? UNKNOWN} only: process, latency, requests and topics${hasAllGroups ? '' : ', and groups'}`
        ]
  return [
    title,
    ...partialNotice(missingBrokers),
    '',
    ...clusterLines,
    formatFields([
      ['version', broker.version],
      ['up', broker.uptimeSeconds === null ? NONE : formatDuration(broker.uptimeSeconds * 1000)],
      ['connections', count(broker.connections)],
      ['requests in flight', count(broker.activeRequests)],
      ['errors', perSecond(errorsPerSecond)]
    ]),
    formatFields([
      ['cpu', broker.cpuCores === null ? NONE : `${broker.cpuCores.toFixed(2)} cores`],
      ['event loop', share(broker.loopBusy)],
      ['memory', bytes(broker.memoryBytes)]
    ]),
    formatFields([
      ['disk', `${bytes(disk.usedBytes)} used, ${bytes(disk.availableBytes)} free (${share(disk.freeShare)})`]
    ]),
    '',
    ...renderTable(TRAFFIC_COLUMNS, [
      { name: 'produce', ...produce },
      { name: 'consume', ...consume }
    ])
  ]
}

/** The row of totals has no id. */
type BrokerRow = Omit<BrokerReading, 'id'> & { readonly id: number | null }

const NO_BROKER = { id: null, isMissing: false, leaders: null, underReplicated: null, usedBytes: null }

const BROKER_COLUMNS: readonly Column<BrokerRow>[] = [
  { title: 'BROKER', value: row => row.id ?? 'all', align: 'right' },
  { title: 'STATE', value: row => (row.id === null ? '' : row.isMissing ? 'DOWN' : 'up') },
  { title: 'LEADERS', value: row => count(row.leaders), align: 'right' },
  { title: 'UNDER-REPLICATED', value: row => count(row.underReplicated), align: 'right' },
  { title: 'MESSAGES IN/S', value: row => perSecond(row.messagesIn), align: 'right' },
  { title: 'IN/S', value: row => bytes(row.bytesIn), align: 'right' },
  { title: 'OUT/S', value: row => bytes(row.bytesOut), align: 'right' },
  { title: 'DISK', value: row => bytes(row.usedBytes), align: 'right' }
]

const TRAFFIC_COLUMNS: readonly Column<TrafficStats & { readonly name: string }>[] = [
  { title: '', value: row => row.name },
  { title: 'MESSAGES/S', value: row => perSecond(row.messages), align: 'right' },
  { title: 'BYTES/S', value: row => bytes(row.bytes), align: 'right' },
  { title: 'P50', value: row => formatLatency(row.p50Seconds), align: 'right' },
  { title: 'P99', value: row => formatLatency(row.p99Seconds), align: 'right' }
]

const REQUEST_COLUMNS: readonly Column<TopSnapshot['requests'][number]>[] = [
  { title: 'REQUEST', value: row => row.api, canTruncate: true },
  { title: 'PER SECOND', value: row => perSecond(row.perSecond), align: 'right' }
]

const TOPIC_COLUMNS: readonly Column<TopSnapshot['topics'][number]>[] = [
  { title: 'TOPIC', value: row => row.topic, canTruncate: true },
  { title: 'IN/S', value: row => bytes(row.bytesIn), align: 'right' },
  { title: 'OUT/S', value: row => bytes(row.bytesOut), align: 'right' }
]

/** Uses the same wording as `group lag`. */
function groupStatus({ lag, members, status }: GroupReading): string {
  if (status === '-' && lag !== null) return NONE
  return statusText(statusOf({ unread: lag, members, state: '' }, { status, trend: null }))
}

const GROUP_COLUMNS: readonly Column<GroupReading>[] = [
  { title: 'GROUP', value: row => row.group, canTruncate: true },
  { title: 'LAG', value: row => (row.lag === null ? UNKNOWN : formatCount(row.lag)), align: 'right' },
  {
    title: 'BEHIND',
    value: row => (row.lagSeconds === null ? NONE : formatDuration(row.lagSeconds * 1000)),
    align: 'right'
  },
  { title: 'STATUS', value: groupStatus }
]

function list<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  size: { readonly lines: number; readonly columns: number }
): string[] {
  const visibleCount = rows.length <= size.lines ? rows.length : size.lines - 1
  const lines = renderTable(columns, rows.slice(0, visibleCount), size.columns)
  return visibleCount === rows.length ? lines : [...lines, `… ${rows.length - visibleCount} more`]
}

function formatFields(pairs: readonly (readonly [string, string])[]): string {
  return pairs.map(([name, value]) => `${name} ${value}`).join('   ')
}

function count(value: number | null): string {
  return value === null ? NONE : formatCount(value)
}

function perSecond(value: number | null): string {
  if (value === null) return NONE
  return value > 0 && value < 10 ? value.toFixed(1) : formatCount(Math.round(value))
}

function bytes(value: number | null): string {
  return value === null ? NONE : formatBytes(Math.round(value))
}

function share(value: number | null): string {
  return value === null ? NONE : `${(value * 100).toFixed(0)} %`
}

function formatLatency(seconds: number | null): string {
  if (seconds === null) return NONE
  return seconds < 1 ? `${(seconds * 1000).toFixed(seconds < 0.01 ? 2 : 1)} ms` : formatSeconds(seconds * 1000)
}
