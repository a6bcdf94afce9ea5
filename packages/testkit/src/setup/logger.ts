// Forwards the broker's JSON log lines to the caller's logger.
type Level = 'debug' | 'info' | 'warn' | 'error' | 'fatal'

/** The part of a pino logger that the testkit uses. Its `level` is the default of `log.level`. */
export type Logger = Readonly<Record<Level, (fields: object, message: string) => void>> & { readonly level?: unknown }

const LEVELS: readonly Level[] = ['debug', 'info', 'warn', 'error', 'fatal']

/** @internal */
export function checkLogger(logger: Logger): void {
  const missingMethods = LEVELS.filter(level => typeof logger[level] !== 'function')
  if (missingMethods.length > 0)
    throw new TypeError(`logger must be a pino logger: it has no method ${missingMethods.join(', ')}`)
}

/** @internal */
export function levelOf({ level }: Logger): Level {
  if (level === 'trace') return 'debug'
  if (level === 'silent') return 'fatal'
  return LEVELS.find(candidate => candidate === level) ?? 'info'
}

/** @internal A line that is not the broker's JSON, such as a warning of Node, is logged as a warning. */
export function forwardLine(logger: Logger, line: string): void {
  // Drop `timestamp`, which the logger adds itself, and `service`, which would overwrite the application's name.
  const { level, message, timestamp: _, service: __, err, ...fields } = parse(line)
  const error = err === undefined ? {} : { err: errorOf(err) }
  try {
    logger[level]({ ...fields, ...error }, message)
  } catch {
    // Ignore a logger error, such as a closed stream, so that it cannot fail the broker operation that is logging.
  }
}

interface Line {
  readonly level: Level
  readonly message: string
  readonly err?: object
  readonly [field: string]: unknown
}

function parse(text: string): Line {
  try {
    const line = JSON.parse(text) as Line
    if (LEVELS.includes(line.level)) return line
  } catch {
    // The line is not JSON.
  }
  return { level: 'warn', message: text.trimEnd() }
}

function errorOf(serializedError: object): unknown {
  if (typeof serializedError !== 'object') return serializedError
  const { type, ...rest } = serializedError as { readonly type?: string }
  return Object.assign(new Error(), { name: type ?? 'Error' }, rest)
}
