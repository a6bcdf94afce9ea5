// The exit codes of `streambus`, which scripts rely on, and their help text.
/** Documented in `streambus --help`; scripts rely on the numbers. */
export const ExitCode = {
  ok: 0,
  /** The broker returned an error, the data is invalid, or a check failed. */
  failure: 1,
  /** Invalid arguments, or an unreadable input file. */
  usage: 2,
  /** No broker is reachable, or the peer is not a Kafka broker. */
  unreachable: 3,
  /** verify-log, verify-audit, backup, restore: stored data is corrupt. */
  damaged: 4,
  /** The output could not be written completely. */
  output: 5,
  /** Stopped by SIGINT or SIGTERM before the work was done (128 + SIGINT). */
  interrupted: 130
} as const

export const EXIT_CODE_HELP = `Exit codes:
  0    success
  1    the broker returned an error, the data is invalid, or a check failed
  2    invalid arguments, or an unreadable input file
  3    no broker is reachable, or the peer is not a Kafka broker
  4    verify-log, verify-audit, backup, restore: stored data is corrupt
  5    the output could not be written, for example because the disk is full
  130  interrupted before completion`
