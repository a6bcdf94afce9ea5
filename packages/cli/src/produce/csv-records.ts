// Turns the rows of a CSV file into records: a value, or a key and a value.
import { declaredSeparator, separatorsFor, splitRow, trimEmptyColumns } from '../csv.ts'
import { InputError } from '../errors.ts'

const COLUMNS_MAX = 2
const HEADER_ROWS = new Set(['value', 'key,value', 'value,key'])

export interface CsvRules {
  readonly key: Buffer | null
  readonly separator: Buffer | null
  readonly nullText: Buffer | null
  readonly notice: (text: string) => void
}

type RecordCallback = (key: Buffer | null, value: Buffer | null) => void

/** Decodes lines as latin1, which maps each byte to one character, so that all bytes are preserved. */
export class CsvRecords {
  readonly #rules: CsvRules
  readonly #onRecord: RecordCallback
  readonly #nullText: string | null
  #separator: string | null
  /** The column count of the first row, which all rows must have. */
  #columnCount = 0
  /** True if the header row puts the value before the key. */
  #isValueFirst = false
  /** True if the header row has no key, so that an empty second column is padding. */
  #isValueOnly = false
  readonly #warnings = new Set<string>()
  #line = 0
  /** A row whose quoted column continues on the next line, and its first line number. */
  #partialRow: { readonly text: string; readonly line: number } | null = null

  constructor(rules: CsvRules, onRecord: RecordCallback) {
    this.#rules = rules
    this.#onRecord = onRecord
    this.#separator = rules.separator?.toString('latin1') ?? null
    this.#nullText = rules.nullText?.toString('latin1') ?? null
  }

  take(bytes: Buffer, start: number, end: number): void {
    this.#line++
    const text = bytes.toString('latin1', start, end)
    // Skip empty rows, which spreadsheets save as a line of separators.
    if (this.#partialRow === null && this.#isEmptyRow(text)) return
    const excelSeparator = this.#line === 1 ? declaredSeparator(text) : null
    if (excelSeparator !== null) {
      this.#separator ??= excelSeparator
      return
    }
    const line = this.#partialRow?.line ?? this.#line
    const row = this.#partialRow === null ? text : `${this.#partialRow.text}\n${text}`
    this.#separator ??= this.#detectSeparator(row)
    // Without a separator the row is one column, which must not be split at a comma.
    const columns = splitRow(row, this.#separator ?? '\n')
    this.#partialRow = columns === null ? { text: row, line } : null
    if (columns !== null) this.#handleRow(columns, line)
  }

  end(): void {
    if (this.#partialRow === null) return
    throw new InputError(`line ${this.#partialRow.line}: unterminated quote`)
  }

  #isEmptyRow(text: string): boolean {
    if (!/^[\s,;]*$/.test(text)) return false
    return this.#separator === null || text.replaceAll(this.#separator, '').trim() === ''
  }

  #handleRow(row: readonly string[], line: number): void {
    const isFirst = this.#columnCount === 0
    if (isFirst) this.#isValueOnly = trimEmptyColumns(row, 1).join().trim().toLowerCase() === 'value'
    const columns = trimEmptyColumns(row, this.#isValueOnly ? 1 : COLUMNS_MAX)
    if (isFirst) this.#columnCount = columns.length
    if (columns.length > COLUMNS_MAX || columns.length !== this.#columnCount) {
      const firstRowHint = isFirst ? '' : `, the first row has ${this.#columnCount}`
      throw new InputError(
        `line ${line} has ${columns.length} column(s)${firstRowHint}; expected a value, or a key and a value, quoted if they contain the separator`
      )
    }
    const headerRow = columns.map(column => column.trim().toLowerCase()).join()
    if (isFirst && HEADER_ROWS.has(headerRow)) {
      this.#isValueFirst = headerRow === 'value,key'
      return
    }
    if (columns.length === COLUMNS_MAX && HEADER_ROWS.has(headerRow))
      this.#warnOnce(line, 'looks like a header but is not the first row; it and the rows above it are sent as records')
    if (isFirst && columns[1] === '' && this.#rules.separator === null && this.#separator !== ',') {
      const reading = 'so it is read as a key with an empty value; -K chooses another separator'
      this.#warnOnce(line, `ends with ${JSON.stringify(this.#separator)}, ${reading}`)
    }
    if (columns[1]?.startsWith(' '))
      this.#warnOnce(line, 'has a column that begins with a space, which is sent as data')
    const [value = '', key] = this.#isValueFirst ? columns : columns.toReversed()
    this.#onRecord(key === undefined ? this.#rules.key : this.#bytesOf(key), this.#bytesOf(value))
  }

  #warnOnce(line: number, warning: string): void {
    if (!this.#warnings.has(warning)) this.#rules.notice(`line ${line} ${warning}`)
    this.#warnings.add(warning)
  }

  #bytesOf(column: string): Buffer | null {
    return column === this.#nullText ? null : Buffer.from(column, 'latin1')
  }

  /** Detects the separator from the first row; null if the row has one column. */
  #detectSeparator(row: string): string | null {
    const separators = separatorsFor(row, count => count === COLUMNS_MAX)
    if (separators.length > 1) {
      throw new InputError(
        `line ${this.#line}: the separator is ambiguous (${separators.map(each => JSON.stringify(each)).join(' or ')}); choose one with -K`
      )
    }
    // A row with too many columns must be rejected, not treated as one column.
    return separators[0] ?? separatorsFor(row, count => count > COLUMNS_MAX)[0] ?? null
  }
}
