// Arguments and help of `streambus dump-log`.
import { type Definition, examples, lazy } from './define.ts'

/** `dump-log` reads files directly, so it works while the broker is down. */
export function defineDumpLog(definition: Definition): void {
  definition.program
    .command('dump-log <path...>')
    .description('print the contents of log files without a broker; exit code 1 on corruption')
    .option('-r, --records', 'print every record, not only batches')
    .option('--values', 'with --records: also print keys and values')
    .option('-q, --quiet', 'print only whether each file is valid')
    .action(lazy(definition, async () => (await import('../commands/dump-log.ts')).dumpLog))
    .addHelpText(
      'after',
      `${examples([
        ['streambus dump-log data/orders-0', 'all files of a partition'],
        ['streambus dump-log data/orders-0/00000000000000000000.log --records --values', ''],
        ['streambus dump-log data/*-* --quiet && echo valid', '']
      ])}

Reads StreamBus and Apache Kafka files: .log, .index, .timeindex, .txnindex, .snapshot, checkpoints, the clean-shutdown
marker, and files with the suffix .corrupt, .deleted, .swap, .cleaned or .torn. Checks each file separately and
continues past corruption; verify-log also cross-checks the files. Read-only. A running broker may still be writing to
the files.`
    )
}
