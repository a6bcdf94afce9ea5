// Arguments and help of `streambus consume`.
import { Option } from 'commander'
import { collect, type Definition, examples, lazy, whole } from './define.ts'

/** `consume`. The end of the log ends it by default: a command in a pipe should finish. */
export function defineConsume(definition: Definition): void {
  definition.program
    .command('consume <topic>')
    .description('print records; stops at the end unless --follow is given')
    .option('-o, --offset <offset>', 'beginning, end, N (that offset), -N (the last N of each partition)', 'beginning')
    .option(
      '-t, --timestamp <time>',
      'start with the first record at or after this time: 2026-11-01T12:00Z, 2h (ago), or seconds or ms since 1970'
    )
    .option('-p, --partition <n>', 'only this partition; may be given several times', collect)
    .option('-g, --group <name>', 'read as a member of this consumer group: continue from its offsets, and commit')
    .option('-n, --count <n>', 'stop after this many records', whole('-n', 1))
    .option('-F, --follow', 'wait for new records at the end, until interrupted')
    .option('-e, --exit-at-end', 'stop at the end as it was when the command began (the default)')
    .addOption(
      new Option(
        '--format <format>',
        'raw: value and newline, byte for byte; json: one object per line (same as --json)'
      )
        .choices(['raw', 'json'])
        .default('raw')
    )
    .option('--schema', 'print keys and values that have a schema as JSON; asks the schema registry')
    .option('--logical-types', 'as --schema, with decimals, dates, times and UUIDs as people write them')
    .option('--keys', 'print the key and a tab before the value')
    .option('--null <text>', 'text to print for a key or value that is null (default: nothing)')
    .option('--headers', 'print headers as name=value,… and a tab before the value')
    .option('--print-offsets', 'print partition, offset, time and tabs before the value')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/consume.ts')).consume))
    .addHelpText(
      'after',
      `${examples([
        ['streambus consume orders > orders.txt', 'all records'],
        ['streambus consume orders -o end --follow', 'only new records'],
        ['streambus consume orders -o -10', 'the last ten of each partition'],
        ['streambus consume orders -t 2026-11-01T00:00:00Z -n 100 --json', ''],
        ['streambus consume orders --group audit --follow', 'continues from the offsets of the group'],
        ['streambus consume orders --schema', 'Avro, Protobuf and JSON Schema as JSON'],
        ['streambus consume orders -t 15m', 'the last quarter of an hour'],
        ['streambus consume orders -p 0 -o 1234 -n 1 --print-offsets --keys --headers', 'one record with all its parts']
      ])}

With --group, reading starts at the committed offsets of the group, or where there are none at --offset or --timestamp.
Offsets are committed every five seconds, at the end and at Ctrl-C, as far as standard output has taken the records.
Other members of the group get other partitions.
Records of a partition are in order; partitions are mixed as they arrive.
In JSON, a key, value or header that is not UTF-8 text is in keyBase64 or valueBase64.
A time without a zone is UTC. After Ctrl-C the exit code is 0 with --follow and 130 without it.`
    )
}
