// A log that keeps its lines in memory, for tests.
import { type Log, type LogFields, type LogLevel, SILENT_LOG } from '../../src/observability/logs/log.ts'

export interface Line {
  readonly level: LogLevel
  readonly message: string
  readonly fields: LogFields
}

export function capturedLog(): { readonly log: Log; readonly lines: Line[] } {
  const lines: Line[] = []
  const write: Log['write'] = (level, message, fields = {}) => void lines.push({ level, message, fields })
  const log: Log = {
    ...SILENT_LOG,
    isEnabled: () => true,
    write,
    debug: (message, fields) => write('debug', message, fields),
    info: (message, fields) => write('info', message, fields),
    warn: (message, fields) => write('warn', message, fields),
    error: (message, fields) => write('error', message, fields),
    fatal: (message, fields) => write('fatal', message, fields),
    named: () => log
  }
  return { log, lines }
}
