// Arguments and help of `streambus verify-log`.
import { type Definition, examples, lazy } from './define.ts'

/** `verify-log`: the offline, read-only check. */
export function defineVerifyLog(definition: Definition): void {
  definition.program
    .command('verify-log <path...>')
    .description('verify log directories, partitions or files without a broker; exit code 4 on corruption')
    .option('--no-gaps', 'report offset gaps as corruption (only compaction leaves gaps)')
    .option('-q, --quiet', 'print only problems and the summary')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/verify-log.ts')).verifyLog))
    .addHelpText(
      'after',
      `${examples([
        ['streambus verify-log data', 'a whole log directory'],
        ['streambus verify-log data/orders-0', 'one partition'],
        ['streambus verify-log data/orders-0/00000000000000000000.index', 'one file, checked against its partition'],
        ['streambus verify-log data --json | jq "select(.isSound == false)"', '']
      ])}

Verifies StreamBus and Apache Kafka files: every batch header, CRC and record, the order of offsets and leader epochs,
indexes and producer snapshots against the batches, checkpoints, and leftover files. Reads each segment once and is
read-only. It also works while the broker runs, but the end of each log may change during the check.

  damage   corruption: bytes changed after they were written, or files are inconsistent
  warning  left by a crash; recovery repairs it on the next start
  info     no action needed

Exit code: 0 valid (also with warnings), 4 corruption, 2 a path is invalid or unreadable.`
    )
}
