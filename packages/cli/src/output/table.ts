// Prints tables, name-value lists and JSON, fitted to the width of the terminal.
import { styleText } from 'node:util'
import { printable } from '@streambus/base/format'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import type { Sink } from '../sink.ts'
import { wrapText } from './wrap.ts'

export interface Column<Row> {
  readonly title: string
  readonly value: (row: Row) => string | number
  readonly align?: 'right'
  /** Values may be truncated in the middle if the table is too wide. */
  readonly canTruncate?: true
  /** The column may be omitted if the table is too wide; later columns are omitted first. */
  readonly canOmit?: true
  /** For the last column: text wraps if the table is too wide. */
  readonly wraps?: true
}

const COLUMN_GAP = 2
/** Minimum and preferred width of a truncated cell. Columns with `canOmit` are omitted to keep the preferred width. */
const TRUNCATED_WIDTH_MIN = 8
const TRUNCATED_WIDTH_PREFERRED = 14
/** Text in a narrower column would be hard to read. */
const WRAP_WIDTH_MIN = 20

/** Renders a header line and the rows, with two spaces between columns. Fits the table to `widthMax` if possible. */
export function renderTable<Row>(
  allColumns: readonly Column<Row>[],
  rows: readonly Row[],
  widthMax = Number.POSITIVE_INFINITY
): string[] {
  const measuredColumns = allColumns.map(column => {
    const cells = rows.map(row => printable(String(column.value(row))))
    const widest = cells.reduce((width, cell) => Math.max(width, cell.length), column.title.length)
    return { ...column, cells, widest }
  })
  const columns = columnsThatFit(measuredColumns, widthMax)
  const widths = fittedWidths(columns, widthMax)
  const lastIndex = columns.length - 1
  const lines = rows.flatMap((_, row) => {
    const cells = columns.map(({ cells: columnCells, wraps }, index) => {
      const cell = columnCells[row] ?? ''
      const width = widths[index] ?? 0
      return wraps && index === lastIndex ? wrapText(cell, width) : [truncateMiddle(cell, width)]
    })
    const height = Math.max(...cells.map(parts => parts.length))
    return Array.from({ length: height }, (__, line) => cells.map(parts => parts[line] ?? ''))
  })
  return [columns.map(({ title }) => title), ...lines].map(line =>
    line
      .map((cell, index) => {
        const width = widths[index] ?? 0
        return columns[index]?.align === 'right' ? cell.padStart(width) : cell.padEnd(width)
      })
      .join(' '.repeat(COLUMN_GAP))
      .trimEnd()
  )
}

interface MeasuredColumn extends Pick<Column<never>, 'title' | 'canTruncate' | 'canOmit' | 'wraps'> {
  readonly widest: number
}

/** Omits `canOmit` columns from the right until the remaining columns fit at their preferred widths. */
function columnsThatFit<C extends MeasuredColumn>(columns: readonly C[], max: number): readonly C[] {
  const preferredWidth = ({ widest, canTruncate, wraps }: C): number =>
    canTruncate ? Math.min(widest, TRUNCATED_WIDTH_PREFERRED) : wraps ? Math.min(widest, WRAP_WIDTH_MIN) : widest
  const total = columns.reduce((sum, column) => sum + preferredWidth(column) + COLUMN_GAP, -COLUMN_GAP)
  const omitIndex = columns.findLastIndex(({ canOmit }) => canOmit)
  return total <= max || omitIndex < 0 ? columns : columnsThatFit(columns.toSpliced(omitIndex, 1), max)
}

/** Returns the column widths after shrinking the widest truncatable columns until the table fits, if it can. */
function fittedWidths(columns: readonly MeasuredColumn[], max: number): number[] {
  const widths = columns.map(({ widest }) => widest)
  const total = widths.reduce((sum, width) => sum + width + COLUMN_GAP, -COLUMN_GAP)
  const spareWidth = (index: number): number => {
    const { title, canTruncate, wraps } = columns[index] as MeasuredColumn
    const widthMin = wraps ? WRAP_WIDTH_MIN : canTruncate ? TRUNCATED_WIDTH_MIN : Number.POSITIVE_INFINITY
    return (widths[index] as number) - Math.max(widthMin, title.length)
  }
  for (let excessWidth = total - max; excessWidth > 0; excessWidth--) {
    const widestIndex = widths
      .map((_, index) => index)
      .reduce((best, index) => (spareWidth(index) > spareWidth(best) ? index : best))
    if (spareWidth(widestIndex) <= 0) break
    widths[widestIndex] = (widths[widestIndex] as number) - 1
  }
  return widths
}

/** Truncates the middle of the text, because the start and end of a name identify it best. */
function truncateMiddle(text: string, width: number): string {
  if (text.length <= width) return text
  const end = Math.floor((width - 1) / 2)
  return `${text.slice(0, width - 1 - end)}…${end === 0 ? '' : text.slice(-end)}`.toWellFormed()
}

/** On a terminal, the table is fitted to the width and has a bold header. Piped output is never truncated. */
export function printTable<Row>(sink: Sink, rows: readonly Row[], columns: readonly Column<Row>[]): void {
  const [title = '', ...lines] = renderTable(columns, rows, sink.size.columns)
  sink.line(bold(sink, title))
  for (const line of lines) sink.line(line)
}

/** Respects NO_COLOR and the terminal's capabilities. */
export function bold(sink: Sink, text: string): string {
  return sink.isTty ? styleText('bold', text, { stream: sink.stream }) : text
}

/** `name: value` lines with aligned values. */
export function printFields(sink: Sink, fields: readonly (readonly [name: string, value: string | number])[]): void {
  const width = Math.max(...fields.map(([name]) => name.length)) + 1
  for (const [name, value] of fields) {
    const [firstLine = '', ...continuationLines] = wrapText(
      printable(String(value)),
      Math.max(WRAP_WIDTH_MIN, sink.size.columns - width - COLUMN_GAP)
    )
    sink.line(`${`${name}:`.padEnd(width)}  ${firstLine}`.trimEnd())
    for (const line of continuationLines) sink.line(`${' '.repeat(width + COLUMN_GAP)}${line}`)
  }
}

/** Prints indented text, wrapped to the terminal's width. */
export function printIndented(sink: Sink, text: string): void {
  for (const line of wrapText(printable(text), sink.size.columns - COLUMN_GAP))
    sink.line(`${' '.repeat(COLUMN_GAP)}${line}`)
}

/** Prints one indented JSON document. */
export function printJson(sink: Sink, value: unknown): void {
  sink.line(JSON.stringify(value, null, 2))
}

/** Ends a successful command: prints `value` with --json, and otherwise `text`, which is one line or several. */
export function printResult({ io, options }: Call, value: unknown, text: string | readonly string[]): number {
  if (options.json) printJson(io.stdout, value)
  else for (const line of [text].flat()) io.stdout.line(line)
  return ExitCode.ok
}

/** Ends a list command: prints the rows as JSON or as a table. `emptyNotice`, on stderr, replaces an empty table. */
export function printList<Row>(
  { io, options }: Call,
  rows: readonly Row[],
  emptyNotice: string | null,
  columns: readonly Column<Row>[]
): number {
  if (options.json) printJson(io.stdout, rows)
  else if (rows.length === 0 && emptyNotice !== null) io.stderr.line(emptyNotice)
  else printTable(io.stdout, rows, columns)
  return ExitCode.ok
}
