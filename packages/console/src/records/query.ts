// Parses the query parameters that select records, and matches records against the search text.
import type { RecordView } from '@streambus/protocol/records'

export const SEARCH_FIELDS = ['anywhere', 'key', 'value', 'headers'] as const
export type SearchField = (typeof SEARCH_FIELDS)[number]

/** `all`: read_uncommitted. `committed`: read_committed. `markers`: all records and the transaction markers. */
const VISIBILITIES = ['all', 'committed', 'markers'] as const
export type Visibility = (typeof VISIBILITIES)[number]

export type Position =
  | { readonly kind: 'oldest' | 'end' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'time'; readonly timeMs: number }

export type ScanStart =
  | Position
  /** Newest first. `before` has the offsets by partition at which an earlier response stopped. */
  | { readonly kind: 'newest'; readonly before: ReadonlyMap<number, number> }
  /** Continues a forward scan: the next offset by partition, and where the partitions without one start. */
  | { readonly kind: 'cursor'; readonly at: ReadonlyMap<number, number>; readonly others: Position }

export interface RecordQuery {
  readonly topic: string
  /** Null selects all partitions. */
  readonly partition: number | null
  readonly start: ScanStart
  /** The case-sensitive search text. Empty matches every record. */
  readonly find: string
  readonly place: SearchField
  readonly kind: Visibility
  /** The response ends after this many records. */
  readonly limit: number
  /** Live tail: continue with new records. */
  readonly isLive: boolean
}

const LIMIT_MAX = 1_000
const OFFSETS = /^(\d{1,9}=\d{1,15}(,|$))*$/

/** Returns the parsed query, or an error message. */
export function readQuery(parameters: URLSearchParams): RecordQuery | string {
  const text = (name: string): string => parameters.get(name) ?? ''
  const partition = text('partition') === '' ? null : parseInteger(text('partition'))
  if (partition === undefined) return 'The partition must be a non-negative integer.'
  const limit = Math.min(LIMIT_MAX, parseInteger(text('limit')) ?? 100)
  const start = startOf(text('from'))
  if (typeof start === 'string') return start
  const place = SEARCH_FIELDS.find(each => each === (text('in') || 'anywhere'))
  if (place === undefined) return `The parameter "in" must be one of ${SEARCH_FIELDS.join(', ')}.`
  const kind = VISIBILITIES.find(each => each === (text('show') || 'all'))
  if (kind === undefined) return `The parameter "show" must be one of ${VISIBILITIES.join(', ')}.`
  const isLive = text('live') === '1'
  return { topic: text('topic'), partition, start, find: text('find'), place, kind, limit, isLive }
}

/** The partitions that a query selects. Throws an error for the user. */
export function partitionsOf(
  { topic, partition }: Pick<RecordQuery, 'topic' | 'partition'>,
  count: number | null
): number[] {
  if (count === null) throw new Error(`The topic ${topic} does not exist.`)
  if (partition !== null && partition >= count) throw new Error(`${topic} has the partitions 0 to ${count - 1}.`)
  return partition === null ? Array.from({ length: count }, (_, index) => index) : [partition]
}

/** Formats a position as the value of the query parameter `from`. */
export function positionText(position: Position): string {
  if (position.kind === 'offset') return `offset:${position.offset}`
  return position.kind === 'time' ? `time:${position.timeMs}` : position.kind
}

/** Parses 'newest', 'newest:0=12,1=40', 'cursor:0=12,1=40', 'cursor:0=12;oldest', or a position. */
function startOf(text: string): ScanStart | string {
  const [first = '', defaultText = 'end'] = text.split(';')
  const [kind = '', value = ''] = first.split(':')
  if (kind !== '' && kind !== 'newest' && kind !== 'cursor') return positionOf(first)
  if (!OFFSETS.test(value)) return 'The offsets must be a list such as 0=12,1=40.'
  if (kind !== 'cursor') return { kind: 'newest', before: offsetsOf(value) }
  const others = positionOf(defaultText)
  return typeof others === 'string' ? others : { kind, at: offsetsOf(value), others }
}

/** Parses 'oldest', 'end', 'offset:12' or 'time:1700000000000'. Returns an error message for other text. */
export function positionOf(text: string): Position | string {
  const [kind = '', value = ''] = text.split(':')
  if (kind === 'oldest' || kind === 'end') return { kind }
  if (kind !== 'offset' && kind !== 'time') return 'The position must be oldest, end, offset:N or time:MS.'
  const number = parseInteger(value)
  if (number === undefined)
    return kind === 'time' ? 'The time is invalid.' : 'The offset must be a non-negative integer.'
  return kind === 'time' ? { kind, timeMs: number } : { kind: 'offset', offset: number }
}

function offsetsOf(text: string): ReadonlyMap<number, number> {
  const offsets = new Map<number, number>()
  for (const [, index, offset] of text.matchAll(/(\d{1,9})=(\d{1,15})/g)) offsets.set(Number(index), Number(offset))
  return offsets
}

function parseInteger(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

export type RecordPredicate = (record: RecordView) => boolean

/** Searches the raw bytes, because a string has the same bytes in JSON, MessagePack and Avro. */
export function matcher(find: string, searchField: SearchField): RecordPredicate {
  if (find === '') return () => true
  const searchBytes = Buffer.from(find)
  const inKey: RecordPredicate = ({ key }) => key?.includes(searchBytes) === true
  const inValue: RecordPredicate = ({ value }) => value?.includes(searchBytes) === true
  const inHeaders: RecordPredicate = ({ headers }) =>
    headers.some(({ key, value }) => key.includes(find) || value?.includes(searchBytes) === true)
  if (searchField === 'key') return inKey
  if (searchField === 'value') return inValue
  if (searchField === 'headers') return inHeaders
  return record => inValue(record) || inKey(record) || inHeaders(record)
}

/** False when no record of a batch can match. Searching its bytes is faster than decoding each record. */
export function canMatch(batch: Buffer, isCompressed: boolean, find: string): boolean {
  return find === '' || isCompressed || batch.includes(find)
}
