// Reads and writes offsets in the CSV format of Kafka's `kafka-consumer-groups` tool.
import { open } from 'node:fs/promises'
import { decodeText, numberAmbiguity } from '@streambus/base'
import type { PartitionOffset } from '@streambus/client'
import { declaredSeparator, separatorsFor, splitRow, trimEmptyColumns } from '../csv.ts'
import { parseInteger, UsageError } from '../usage-error.ts'

/** Enough for over a million partitions. */
const FILE_BYTES_MAX = 64 << 20
const COLUMNS_MIN = 3
const COLUMN_NAMES = ['group', 'topic', 'partition', 'offset']
const PARTITION_MAX = 2 ** 31 - 1
const EXPECTED_COLUMNS = 'topic,partition,offset (or group,topic,partition,offset)'

export interface OffsetsFile {
  readonly offsets: readonly PartitionOffset[]
  /** The number of lines that were skipped because they belong to other groups. */
  readonly otherCount: number
}

/** Throws UsageError with the file name and line number. */
export async function readOffsetsFile(path: string, groupId: string): Promise<OffsetsFile> {
  return parseOffsets(await readText(path), { path, groupId })
}

async function readText(path: string): Promise<string> {
  try {
    const file = await open(path)
    try {
      const { size } = await file.stat()
      if (size > FILE_BYTES_MAX) throw new UsageError(`has ${size} bytes; the limit is ${FILE_BYTES_MAX}`)
      return decodeText(await file.readFile())
    } finally {
      await file.close()
    }
  } catch (error) {
    throw new UsageError(`--from-file ${path}: ${(error as Error).message}`)
  }
}

/**
 * Parses the CSV of `kafka-consumer-groups --export`, also with semicolons or tabs: three columns, or four with the
 * group first. Empty rows and a header row are skipped. Throws UsageError with the file and line, also for a duplicate
 * partition.
 */
export function parseOffsets(
  text: string,
  { path, groupId }: { readonly path: string; readonly groupId: string }
): OffsetsFile {
  const offsets: PartitionOffset[] = []
  const lineOf = new Map<string, number>()
  let otherCount = 0
  let separator: string | null = null
  let headers: readonly string[] = []
  for (const [index, line] of text.split(/\r\n|\r|\n/).entries()) {
    if (/^[\s,;"]*$/.test(line)) continue
    const excelSeparator: string | null = separator === null ? declaredSeparator(line) : null
    const location = `--from-file ${path}, line ${index + 1}`
    const isFirst = separator === null || offsets.length + otherCount + headers.length === 0
    separator ??= excelSeparator ?? separatorsFor(line, count => count >= COLUMNS_MIN)[0] ?? ','
    if (excelSeparator !== null) continue
    const rawColumns = splitColumns(line, separator)
    if (rawColumns === null) throw new UsageError(`${location}: unterminated quote`)
    if (isFirst && isHeaderRow(rawColumns)) {
      headers = headersOf(rawColumns, location)
      continue
    }
    const columns = reorderColumns(rawColumns, headers, location)
    if (columns.length !== COLUMNS_MIN && columns.length !== 4) {
      throw new UsageError(
        `${location} has ${columns.length} column(s): '${line.slice(0, 100)}'; expected ${EXPECTED_COLUMNS}`
      )
    }
    if (columns.length === 4 && columns[0] !== groupId) {
      otherCount++
      continue
    }
    const [topic = '', partitionText = '', offsetText = ''] = columns.slice(-3)
    if (topic === '') throw new UsageError(`${location}: the topic is empty; expected ${EXPECTED_COLUMNS}`)
    const partition = integerOf(partitionText, `${location}: partition`, PARTITION_MAX)
    const offset = integerOf(offsetText, `${location}: offset`, Number.MAX_SAFE_INTEGER)
    const previousLine = lineOf.get(`${topic}-${partition}`)
    if (previousLine !== undefined) {
      throw new UsageError(
        `${location}: partition ${partition} of ${topic} is already on line ${previousLine}; remove one of them`
      )
    }
    lineOf.set(`${topic}-${partition}`, index + 1)
    offsets.push({ topic, partition, offset })
  }
  return { offsets, otherCount }
}

/** Formats one CSV line. Topic names never need quotes. */
export function formatOffset({ topic, partition, offset }: PartitionOffset): string {
  return `${topic},${partition},${offset}`
}

/** Splits a row into trimmed columns. */
function splitColumns(line: string, separator: string): string[] | null {
  const columns = splitRow(line, separator)
  return columns && trimEmptyColumns(columns, COLUMNS_MIN).map(column => column.trim())
}

/** A row that ends with a number is data, even if its topic or group is named "offset". */
function isHeaderRow(columns: readonly string[]): boolean {
  return columns.some(column => column.toLowerCase() === 'offset') && !/^[\d.]+$/.test(columns.at(-1) ?? '')
}

function headersOf(columns: readonly string[], location: string): readonly string[] {
  const headers = columns.map(column => column.toLowerCase().replace(/^(consumer.?)?group(.?(id|name))?$/, 'group'))
  const duplicate = COLUMN_NAMES.find(name => headers.indexOf(name) !== headers.lastIndexOf(name))
  if (duplicate !== undefined) throw new UsageError(`${location}: the header has the column ${duplicate} twice`)
  return headers
}

/** Reorders the columns by the header row, if it names all required ones. Otherwise it must have the default order. */
function reorderColumns(columns: readonly string[], headers: readonly string[], location: string): readonly string[] {
  const isNamed = COLUMN_NAMES.slice(1).every(name => headers.includes(name))
  if (isNamed && columns.length <= headers.length)
    return COLUMN_NAMES.filter(name => headers.includes(name)).map(name => columns[headers.indexOf(name)] ?? '')
  if (headers.every((name, i) => !COLUMN_NAMES.includes(name) || name === COLUMN_NAMES.at(i - headers.length)))
    return columns
  throw new UsageError(`${location} cannot be read with the header ${headers.join()}; expected ${EXPECTED_COLUMNS}`)
}

/** Accepts a trailing ".0", which data tools add to integers if another row of the column is empty. */
function integerOf(text: string, subject: string, max: number): number {
  const ambiguity = numberAmbiguity(text)
  if (ambiguity !== null) throw new UsageError(`${subject} is '${text}'; ${ambiguity}`)
  return parseInteger(text.replace(/^(\d+)\.0+$/, '$1'), subject, { min: 0, max })
}
