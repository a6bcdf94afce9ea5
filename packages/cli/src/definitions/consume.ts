// Arguments and help of `streambus consume`.
import { Option } from 'commander'
import { collect, type Definition, examples, integerOption, lazy } from './define.ts'

/** `consume` exits at the log end by default, so that a pipeline finishes. */
export function defineConsume(definition: Definition): void {
  definition.program
    .command('consume <topic>')
    .description('print the records of a topic; exits at the log end unless --follow is given')
    .option('-o, --offset <offset>', 'beginning, end, N (that offset), -N (the last N of each partition)', 'beginning')
    .addOption(
      new Option(
        '-t, --timestamp <time>',
        'start at the first record at or after this time: 2026-11-01T12:00Z, 2h (ago), or Unix time in seconds or ms'
      ).conflicts('offset')
    )
    .option('-p, --partition <n>', 'read only this partition (repeatable)', collect)
    .option('-g, --group <name>', 'join this consumer group: resume from its committed offsets, and commit')
    .option('-n, --count <n>', 'stop after this many records', integerOption('-n', 1))
    .option('-F, --follow', 'wait for new records until interrupted')
    .option('-e, --exit-at-end', 'exit at the end offsets found when the command started (the default)')
    .addOption(
      new Option(
        '--format <format>',
        "raw: the value's bytes and a newline; json: one object per line (same as --json)"
      )
        .choices(['raw', 'json'])
        .default('raw')
    )
    .option('--schema', 'decode keys and values with the schema registry and print them as JSON')
    .option('--logical-types', 'like --schema, and print decimals, dates, times and UUIDs in readable form')
    .option('--keys', 'print the key and a tab before the value')
    .option('--null <text>', 'text to print for a null key or value (default: empty)')
    .option('--headers', 'print headers as name=value,… and a tab before the value')
    .option('--print-offsets', 'print the partition, offset and timestamp, tab-separated, before the value')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/consume.ts')).consume))
    .addHelpText(
      'after',
      `${examples([
        ['streambus consume orders > orders.txt', 'all records'],
        ['streambus consume orders -o end --follow', 'only new records'],
        ['streambus consume orders -o -10', 'the last ten of each partition'],
        ['streambus consume orders -t 2026-11-01T00:00:00Z -n 100 --json', ''],
        ['streambus consume orders --group audit --follow', "resumes from the group's committed offsets"],
        ['streambus consume orders --schema', 'Avro, Protobuf and JSON Schema as JSON'],
        ['streambus consume orders -t 15m', 'the last 15 minutes'],
        [
          'streambus consume orders -p 0 -o 1234 -n 1 --print-offsets --keys --headers',
          'one record with all its fields'
        ]
      ])}

With --group, consumption starts at the group's committed offsets, or at --offset or --timestamp where there are none.
Offsets of records written to stdout are committed every five seconds, on exit and on Ctrl-C. The group's partitions are
shared with its other members.
Records are ordered within a partition; partitions are interleaved.
In JSON, a key, value or header that is not valid UTF-8 appears as keyBase64 or valueBase64.
After Ctrl-C the exit code is 0 with --follow and 130 without it.`
    )
}
