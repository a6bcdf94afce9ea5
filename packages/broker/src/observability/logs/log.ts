// Interface of the broker's log, and its log levels.
import { ownText } from '@streambus/base'
/** The log levels, from most to least verbose. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** Field names are snake_case. Never pass secrets: nothing is redacted. Long strings are truncated. */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined | Error>>

/** One line per call, written before the call returns. Never throws. */
export interface Log {
  isEnabled(level: LogLevel): boolean
  write(level: LogLevel, message: string, fields?: LogFields): void
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  fatal(message: string, fields?: LogFields): void
  /** Returns a child logger, whose lines have this dotted name in their `logger` field. */
  named(logger: string): Log
}

/** Changes log levels at run time. A logger without its own level inherits the root level. */
export interface LogControl {
  readonly rootLevel: LogLevel
  /** The per-logger overrides of the root level. */
  readonly loggerLevels: ReadonlyMap<string, LogLevel>
  /** The names of all loggers, with or without an override. */
  readonly loggerNames: ReadonlySet<string>
  setLevel(level: LogLevel): void
  /** A null level removes the override. Returns false if there are too many overrides. */
  setLoggerLevel(logger: string, level: LogLevel | null): boolean
}

export const SILENT_LOG: Log = {
  isEnabled: () => false,
  write() {},
  debug() {},
  info() {},
  warn() {},
  error() {},
  fatal() {},
  named: () => SILENT_LOG
}

export function isLogLevel(text: string): text is LogLevel {
  return (LOG_LEVELS as readonly string[]).includes(text)
}

/** Long enough for every name that Kafka allows (topics: 249). */
const TEXT_LENGTH_MAX = 256

/** A copy of a client's string that is safe to log, print and keep: short, and without control characters. */
export function clientText(text: string, lengthMax = TEXT_LENGTH_MAX): string {
  const truncatedText = text.length > lengthMax ? `${ownText(text, lengthMax)}…` : ownText(text)
  return truncatedText.replace(/\p{Cc}|\p{Bidi_Control}/gu, '\u{fffd}')
}
