// Arguments and help of `streambus produce`.
import { Option } from 'commander'
import { collect, type Definition, examples, lazy, whole } from './define.ts'

/** `produce`. Batches are large by default because a file is no interactive client. */
export function defineProduce(definition: Definition): void {
  definition.program
    .command('produce <topic>')
    .description('send the lines of stdin or files as records')
    .option('-f, --file <path>', "read this file instead of stdin ('-' is stdin); may be given several times", collect)
    .option('--raw', 'send each file as one record, instead of each line')
    .option('-k, --key <key>', 'the same key for every record')
    .option('-K, --key-separator <text>', 'the text that separates the key from the value in a line (\\t is a tab)')
    .addOption(
      new Option(
        '--format <format>',
        'raw: a line is a value; json: a record as consume --json prints it; csv: value, or key and value'
      )
        .choices(['raw', 'json', 'csv'])
        .default('raw')
    )
    .option('--schema', 'values are JSON; send them as the newest schema of TOPIC-value says')
    .option('--key-schema', 'keys are JSON; send them as the newest schema of TOPIC-key says')
    .option('--message <name>', 'with --schema: the Protobuf message of the values (default: the first)')
    .option('--key-message <name>', 'with --key-schema: the Protobuf message of the keys (default: the first)')
    .option(
      '--null <text>',
      'send a key or value with exactly this text as null; a null value (tombstone) deletes its key'
    )
    .option('--binary', 'send lines byte for byte, with byte-order marks and the carriage returns of Windows')
    .option('-H, --header <name=value>', 'a header for every record; may be given several times', collect)
    .option('-p, --partition <n>', 'send everything to this partition', whole('-p', 0))
    .option('--keep-partitions', 'with --format json: send each record to the partition named in its line')
    .addOption(
      new Option('-a, --acks <acks>', 'which replicas must have a record before it counts as sent')
        .choices(['0', '1', 'all'])
        .default('all')
    )
    .addOption(
      new Option('-z, --compression <codec>', 'codec for batches')
        .choices(['none', 'gzip', 'snappy', 'lz4', 'zstd'])
        .default('none')
    )
    .option('--linger <ms>', 'how long a record waits for others in its batch', whole('--linger', 0, 60_000), 5)
    .option('--batch-bytes <n>', 'size at which a batch is sent', whole('--batch-bytes', 1024, 64 << 20), 900_000)
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/produce.ts')).produce))
    .addHelpText(
      'after',
      `${examples([
        ['streambus produce orders < orders.txt', 'every line becomes a record'],
        ['streambus produce orders -f a.log -f b.log -z zstd', ''],
        ["streambus produce users -K '\\t' < users.tsv", 'the key is the first column'],
        ['streambus produce users --format csv -f users.csv', 'a spreadsheet: key and value, with quotes'],
        ["printf 'alice\\t\\n' | streambus produce users -K '\\t' --null ''", 'deletes alice from a compacted topic'],
        [
          'streambus consume a --json | streambus produce b --format json',
          'copies a topic with keys, headers, nulls and times'
        ],
        [`echo '{"id":1}' | streambus produce orders --schema`, ''],
        ['streambus produce images -k logo --raw -f logo.png', 'one record'],
        ['echo hello | streambus produce orders -H source=cli --json', '']
      ])}

Each line, up to its \\n, is a record. Text from Windows is sent without byte-order mark and carriage returns, and
UTF-16 as UTF-8; --binary and --raw send all bytes as they are. If a line cannot be sent, the lines before it are.
Records with a key go to the same partition as with Java's default partitioner. Those without fill a batch of one
partition after the other.
With --acks all (the default) temporary errors do not lose, repeat or reorder records of a partition. With 0 or 1
they can.
A topic that does not exist is created if the broker allows it.
If the broker refuses records for a temporary reason, such as a full disk, they are sent again for two minutes, or
for --timeout if you set it. Ctrl-C sends what was read so far and reports records that the broker did not confirm.`
    )
}
