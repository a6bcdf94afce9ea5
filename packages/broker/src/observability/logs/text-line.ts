// Formats a JSON log line as text for a terminal.
import { clientText } from './log.ts'

/** A parsed JSON log line. */
export type LogLine = Readonly<Record<string, unknown>>

/** Fields that are not printed as name=value: they are constant, shown elsewhere, or useful only to machines. */
const HIDDEN_FIELDS: ReadonlySet<string> = new Set([
  'level',
  'timestamp',
  'service',
  'version',
  'environment',
  'broker_id',
  'cluster',
  'logger',
  'event',
  'message',
  'err',
  'pid',
  'node_version'
])
/** Text logs omit this event, because the process prints the cause of a failed startup when it exits. */
const START_FAILURE_EVENT = 'broker_not_started'

const COLOURS: Readonly<Record<string, number>> = { debug: 90, info: 32, warn: 33, error: 31, fatal: 31 }
const DIM = 2
const LEVEL_WIDTH = 5

interface LoggedError {
  readonly type?: string
  readonly message?: string
  readonly stack?: string
  /** The system error code. It explains the failure better than a stack trace would. */
  readonly code?: string
}

/** Returns the line with a trailing newline, or '' for an omitted event. */
export function textLine(line: LogLine, isColoured: boolean): string {
  if (line['event'] === START_FAILURE_EVENT) return ''
  const colourize = (text: string, colour: number): string => (isColoured ? `\u001b[${colour}m${text}\u001b[0m` : text)
  const level = String(line['level'])
  const fields = Object.entries(line)
    .filter(([name, value]) => !HIDDEN_FIELDS.has(name) && value !== '' && value !== null)
    .map(([name, value]) => `${name}=${valueText(value)}`)
  const parts = [
    colourize(localTime(String(line['timestamp'])), DIM),
    colourize(level.toUpperCase().padEnd(LEVEL_WIDTH), COLOURS[level] ?? 0),
    clientText(String(line['message']), Number.POSITIVE_INFINITY),
    ...(fields.length === 0 ? [] : [colourize(fields.join(' '), DIM)])
  ]
  return `${parts.join(' ')}${errorText(line['err'] as LoggedError | undefined)}\n`
}

function valueText(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return clientText(/[\s"=]/.test(text) ? JSON.stringify(text) : text, Number.POSITIVE_INFINITY)
}

/** System errors are printed without a stack trace, which would make a full disk look like a bug. */
function errorText(error: LoggedError | undefined): string {
  if (error === undefined) return ''
  const { type = 'Error', message = '', stack = '', code } = error
  const lines = code === undefined && stack !== '' ? stack.split('\n') : [`${type}: ${message}`]
  return lines.map(line => `\n    ${clientText(line.trim(), Number.POSITIVE_INFINITY)}`).join('')
}

/** The time in the local time zone: `18:51:52.135`. */
function localTime(iso: string): string {
  const time = new Date(iso)
  const offsetMs = time.getTimezoneOffset() * 60_000
  return new Date(time.getTime() - offsetMs).toISOString().slice(11, 23)
}
