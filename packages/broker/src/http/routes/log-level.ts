// GET and PUT /api/v1/log-level: shows and changes log levels while the broker runs.
import { isLogLevel, LOG_LEVELS, type Log, type LogControl, type LogLevel } from '../../observability/logs/log.ts'
import { type AdminResponse, failure, json, type Route } from '../route.ts'

/** Loggers are dotted names: `broker`, `admin.http`. */
export const LOGGER_NAME = /^[a-z][a-z0-9._-]{0,63}$/

export function getLogLevelRoute(control: LogControl): Route {
  return {
    method: 'GET',
    path: '/api/v1/log-level',
    summary: 'current log levels',
    clusterOperation: 'DESCRIBE_CONFIGS',
    handle: () => json(200, describe(control))
  }
}

export function putLogLevelRoute(control: LogControl, log: Log): Route {
  return {
    method: 'PUT',
    path: '/api/v1/log-level',
    summary: 'set the log level: {"level":"debug"}, or {"logger":"groups","level":"debug"}; level null removes it',
    input: { body: { level: 'any', logger: 'any' } },
    inputErrors: { body: badRequest },
    access: 'token-if-set',
    clusterOperation: 'ALTER_CONFIGS',
    handle({ body, correlationId, caller }) {
      const change = parse(body)
      if ('status' in change) return change
      const { logger, level } = change
      const oldLevel = (logger === null ? undefined : control.loggerLevels.get(logger)) ?? control.rootLevel
      if (logger === null) {
        if (level !== null) control.setLevel(level)
      } else if (!control.setLoggerLevel(logger, level)) {
        return failure(409, 'too_many_loggers', 'too many loggers have their own level; reset some to null first')
      }
      log.info('log level changed', {
        event: 'log_level_changed',
        target: logger,
        level,
        old_level: oldLevel,
        ...caller,
        correlation_id: correlationId
      })
      return { ...json(200, describe(control)), changed: { logger, level } }
    }
  }
}

interface LevelChange {
  /** Null selects the root logger. */
  readonly logger: string | null
  readonly level: LogLevel | null
}

function parse(body: unknown): LevelChange | AdminResponse {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) {
    return badRequest('the body must be an object such as {"level":"debug"}')
  }
  const fields = new Map(Object.entries(body))
  const level: unknown = fields.get('level')
  const logger: unknown = fields.get('logger') ?? null
  if (logger !== null && (typeof logger !== 'string' || !LOGGER_NAME.test(logger))) {
    return badRequest(
      'logger must be a dotted name of lower case letters, digits, "." "_" "-", at most 64 characters long'
    )
  }
  if (level === null && logger !== null) return { logger, level: null }
  if (typeof level === 'string' && isLogLevel(level)) return { logger, level }
  return badRequest(`level must be one of ${LOG_LEVELS.join(', ')}${logger === null ? '' : ', or null'}`)
}

function badRequest(message: string): AdminResponse {
  return failure(400, 'invalid_log_level', message)
}

function describe({ rootLevel, loggerLevels, loggerNames }: LogControl): object {
  const loggers = Object.fromEntries(loggerLevels)
  return { level: rootLevel, loggers, levels: LOG_LEVELS, known_loggers: [...loggerNames].sort() }
}
