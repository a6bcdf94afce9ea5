// The broker's log, written synchronously through pino as JSON or as text for a terminal.
import type { Clock } from '@streambus/base'
import { type DestinationStream, type Logger, pino } from 'pino'
import { LOG_LEVELS, type Log, type LogControl, type LogFields, type LogLevel } from './log.ts'
import { type LogLine, textLine } from './text-line.ts'

/** Long enough for any useful stack trace, but a single field must not fill the disk. */
const FIELD_LENGTH_MAX = 8_192
const LOGGER_LEVELS_MAX = 100
const LEVEL_RANKS: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, fatal: 4 }

/** The text formats are meant for a terminal. */
export type LogFormat = 'json' | 'text' | 'coloured text'

export interface PinoLogOptions {
  readonly level: LogLevel
  /** A file descriptor, or a sink for lines. The broker logs to stderr, so that stdout has only the ready line. */
  readonly destination: number | { write(line: string): void }
  /** Default: JSON. */
  readonly format?: LogFormat
  /** Events that the text formats leave out. */
  readonly omittedEvents?: ReadonlySet<unknown>
  readonly clock: Clock
  readonly version: string
  readonly environment: string
  readonly brokerId: number
  /** Called for each line. Returns null until the cluster id is known. */
  readonly clusterId: () => string | null
  /** Called for each line written, for the metrics. */
  readonly onLine?: (level: LogLevel) => void
}

/** JSON lines through pino, synchronous: a line is written when the call returns, also just before a crash. */
export function createPinoLog(options: PinoLogOptions): { readonly log: Log; readonly control: LogControl } {
  const { clock, version, environment, brokerId, clusterId } = options
  const logger = pino(
    {
      // `Levels` does the filtering, because pino's child loggers keep the level that they were created with.
      level: 'debug',
      messageKey: 'message',
      base: { service: 'streambus', version, environment, broker_id: brokerId },
      timestamp: () => `,"timestamp":"${new Date(clock.wallMs()).toISOString()}"`,
      formatters: { level: label => ({ level: label }) },
      mixin: () => ({ cluster: clusterId() })
    },
    withFormat(openDestination(options.destination), options)
  )
  const levels = new Levels(options.level)
  return { log: new PinoLog('broker', { logger, levels, onLine: options.onLine ?? (() => {}) }), control: levels }
}

function openDestination(destination: PinoLogOptions['destination']): DestinationStream {
  if (typeof destination !== 'number') return destination
  const stream = pino.destination({ fd: destination, sync: true })
  // A closed pipe (EPIPE) or a full disk must not crash the broker.
  stream.on('error', () => {})
  return stream
}

function withFormat(destination: DestinationStream, options: PinoLogOptions): DestinationStream {
  const { format = 'json', omittedEvents } = options
  if (format === 'json') return destination
  return {
    write(json) {
      const line = JSON.parse(json) as LogLine
      if (omittedEvents?.has(line['event'])) return
      const text = textLine(line, format === 'coloured text')
      if (text !== '') destination.write(text)
    }
  }
}

class Levels implements LogControl {
  readonly loggerLevels = new Map<string, LogLevel>()
  readonly loggerNames = new Set<string>()
  rootLevel: LogLevel
  /** Incremented by each level change, so that loggers can cache their threshold. */
  version = 0

  constructor(rootLevel: LogLevel) {
    this.rootLevel = rootLevel
  }

  /** The index in LOG_LEVELS of the lowest level that the logger writes. */
  thresholdOf(logger: string): number {
    return LOG_LEVELS.indexOf(this.loggerLevels.get(logger) ?? this.rootLevel)
  }

  setLevel(level: LogLevel): void {
    this.rootLevel = level
    this.version++
  }

  setLoggerLevel(logger: string, level: LogLevel | null): boolean {
    this.version++
    if (level === null) {
      this.loggerLevels.delete(logger)
      return true
    }
    if (!this.loggerLevels.has(logger) && this.loggerLevels.size >= LOGGER_LEVELS_MAX) return false
    this.loggerLevels.set(logger, level)
    return true
  }
}

interface Sink {
  readonly logger: Logger
  readonly levels: Levels
  readonly onLine: (level: LogLevel) => void
}

class PinoLog implements Log {
  readonly #name: string
  readonly #sink: Sink
  #threshold = 0
  #levelsVersion = -1

  constructor(name: string, sink: Sink) {
    this.#name = name
    this.#sink = sink
    sink.levels.loggerNames.add(name)
  }

  isEnabled(level: LogLevel): boolean {
    const { levels } = this.#sink
    // The threshold is cached, because every request checks whether debug logging is enabled.
    if (this.#levelsVersion !== levels.version) {
      this.#levelsVersion = levels.version
      this.#threshold = levels.thresholdOf(this.#name)
    }
    return LEVEL_RANKS[level] >= this.#threshold
  }

  write(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.isEnabled(level)) return
    this.#sink.logger[level]({ logger: this.#name, ...truncateFields(fields) }, message)
    this.#sink.onLine(level)
  }

  debug(message: string, fields?: LogFields): void {
    this.write('debug', message, fields)
  }

  info(message: string, fields?: LogFields): void {
    this.write('info', message, fields)
  }

  warn(message: string, fields?: LogFields): void {
    this.write('warn', message, fields)
  }

  error(message: string, fields?: LogFields): void {
    this.write('error', message, fields)
  }

  fatal(message: string, fields?: LogFields): void {
    this.write('fatal', message, fields)
  }

  named(logger: string): Log {
    return new PinoLog(logger, this.#sink)
  }
}

function truncateFields(fields: LogFields): Record<string, unknown> {
  const truncatedFields: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(fields)) {
    truncatedFields[name] =
      typeof value === 'string' && value.length > FIELD_LENGTH_MAX ? `${value.slice(0, FIELD_LENGTH_MAX)}…` : value
  }
  return truncatedFields
}
