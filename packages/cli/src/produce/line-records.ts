// Turns lines of input into records, for the formats raw, JSON and CSV.
import { isUtf8 } from 'node:buffer'
import type { RecordExtras } from '@streambus/client'
import { InputError } from '../errors.ts'
import { CsvRecords } from './csv-records.ts'
import { parseJsonRecord } from './json-record.ts'

export type InputFormat = 'raw' | 'json' | 'csv'

export interface LineRules {
  readonly format: InputFormat
  /** The key for records that have none in the input. */
  readonly key: Buffer | null
  /** The separator between key and value; null if each line is only a value. */
  readonly separator: Buffer | null
  /** A key or value that equals this text is sent as null. */
  readonly nullText: Buffer | null
  /** True if the lines are JSON documents, in which case a blank line is not a record. */
  readonly skipsBlankLines?: boolean
  /** Receives warnings about the input. */
  readonly notice: (text: string) => void
}

/** Receives one parsed record. The buffers are valid only during the call. */
export type RecordHandler = (key: Buffer | null, value: Buffer | null, extras?: RecordExtras) => void

/** Receives the lines of one input in order. Both methods throw an InputError with the line number. */
export interface LineRecords {
  take(bytes: Buffer, start: number, end: number): void
  end(): void
}

export function lineRecords(rules: LineRules, onRecord: RecordHandler): LineRecords {
  if (rules.format === 'csv') return new CsvRecords(rules, onRecord)
  return rules.format === 'json' ? jsonRecords(rules, onRecord) : rawRecords(rules, onRecord)
}

function jsonRecords({ key }: LineRules, onRecord: RecordHandler): LineRecords {
  let line = 0
  return {
    take(bytes, start, end) {
      line++
      if (!isUtf8(bytes.subarray(start, end)))
        throw new InputError(`line ${line} is not UTF-8; save the input as UTF-8`)
      const text = bytes.toString('utf8', start, end)
      if (text.trim() === '') return
      try {
        const record = parseJsonRecord(text)
        onRecord(record.key ?? key, record.value, record)
      } catch (error) {
        const isInvalid = error instanceof InputError || error instanceof RangeError
        throw isInvalid ? new InputError(`line ${line}: ${error.message}`) : error
      }
    },
    end() {}
  }
}

const QUOTE = 0x22
const TAB = 0x09
const SPREADSHEET_SEPARATORS: ReadonlySet<string> = new Set([',', ';', '\t'])
const BLANKS: ReadonlySet<number> = new Set([0x20, 0x09, 0x0d])

function rawRecords(
  { key, separator, nullText, notice, skipsBlankLines }: LineRules,
  onRecord: RecordHandler
): LineRecords {
  const orNull = (bytes: Buffer): Buffer | null => (nullText?.equals(bytes) ? null : bytes)
  let line = 0
  let isLastEmpty = false
  let hasQuotes = false
  const isCsvSeparator = separator !== null && SPREADSHEET_SEPARATORS.has(separator.toString('latin1'))
  // More quoted columns than this cause a warning. With tabs one is allowed, because it may be a JSON string.
  const quotesMax = separator?.[0] === TAB ? 1 : 0
  const checkQuotes = (text: Buffer, separatorAt: number): void => {
    const closingAt = text[0] === QUOTE ? text.indexOf(QUOTE, 1) : -1
    if (closingAt > separatorAt) {
      throw new InputError(`line ${line} starts with a quoted column that contains the separator; use --format csv`)
    }
    if (
      Number(closingAt !== -1 && closingAt === separatorAt - 1) + Number(isQuoted(text.subarray(separatorAt + 1))) <=
      quotesMax
    )
      return
    hasQuotes = true
    notice(`line ${line} has a quoted column, and the quotes are sent as data; --format csv removes them`)
  }
  const withKey = (text: Buffer): void => {
    const separatorAt = text.indexOf(separator as Buffer)
    // Skip a blank line.
    if (separatorAt === -1 && text.every(byte => BLANKS.has(byte))) return
    if (separatorAt === -1) throw missingKeyError(line, separator as Buffer)
    const valueAt = separatorAt + (separator as Buffer).length
    if (isCsvSeparator && !hasQuotes && (text[0] === QUOTE || text[valueAt] === QUOTE)) checkQuotes(text, separatorAt)
    onRecord(orNull(text.subarray(0, separatorAt)), orNull(text.subarray(valueAt)))
  }
  return {
    take(bytes, start, end) {
      line++
      const text = bytes.subarray(start, end)
      if (separator !== null) return withKey(text)
      if (skipsBlankLines === true && orNull(text) !== null && text.every(byte => BLANKS.has(byte))) return
      if (line === 1 && isConsumeOutput(text)) {
        notice(
          'the input looks like the output of `consume --json`, but is sent as plain text; use --format json to restore the records'
        )
      }
      isLastEmpty = end === start
      onRecord(key, orNull(text))
    },
    end() {
      if (isLastEmpty) notice('the last line is empty, and is sent as a record with an empty value')
    }
  }
}

function missingKeyError(line: number, separator: Buffer): InputError {
  const text = separator.toString()
  const hint = text === 't' ? "; for a tab, quote the backslash: -K '\\t'" : ''
  return new InputError(`line ${line} has no key: the separator ${JSON.stringify(text)} is missing${hint}`)
}

function isQuoted(text: Buffer): boolean {
  return text.length >= 2 && text[0] === QUOTE && text.at(-1) === QUOTE
}

function isConsumeOutput(line: Buffer): boolean {
  return line.indexOf('{"topic":"') === 0 && /^.*?,"partition":\d+,"offset":\d+,"timestamp":/.test(line.toString())
}
