// Arguments and help of `streambus backup` and `streambus restore`.
import { type Definition, examples, lazy, whole } from './define.ts'

const BROKERS_MAX = 1_000

export function defineBackup(definition: Definition): void {
  definition.program
    .command('backup <directory>')
    .description('copy all data of a cluster, or of a broker on this machine, into a new directory, while it runs')
    .option('--cluster', 'back up the whole cluster, over the network')
    .option(
      '--log-dirs <directories>',
      'its log directories, if the broker is stopped; otherwise the broker names them'
    )
    .option('--no-verify', 'do not read the copy from end to end afterwards')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/backup.ts')).backup))
    .addHelpText(
      'after',
      `${examples([
        ['streambus backup --cluster /backup/$(date +%F)', 'of the running cluster'],
        ['streambus backup /backup/$(date +%F)', 'of the running broker'],
        ['streambus backup /backup/last --log-dirs /var/lib/streambus', 'of a stopped broker']
      ])}

The backup has every record that was acknowledged before it began, whole transactions, the committed offsets of groups,
topics, settings, schemas, users, ACLs and quotas. It does not have the configuration file. Keep it on another disk.

Without --cluster it copies the files of one broker: of one of several, only the partitions with a replica there.
With --cluster it retries for 60 s, or for --timeout, while a partition has no leader.`
    )
  definition.program
    .command('restore <backup>')
    .description('copy a backup into empty log directories, on which brokers can start')
    .option(
      '--log-dirs <directories>',
      'the new log directories, separated by commas (default for a backup of one broker: the original ones)'
    )
    .option(
      '--brokers <number>',
      'restore a cluster backup onto brokers 1 to this number (default: the original brokers)',
      whole('--brokers', 1, BROKERS_MAX)
    )
    .option('--node-id <id>', 'restore only this broker of a cluster backup', whole('--node-id', 0))
    .option('--restore-id <text>', 'with --node-id: the same for all brokers of one restore, and new for each restore')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/restore.ts')).restore))
    .addHelpText(
      'after',
      `${examples([
        ['streambus restore /backup/monday --log-dirs /var/lib/streambus', 'one broker'],
        ['streambus restore /backup/all --log-dirs data --brokers 3', 'into data/1, data/2 and data/3'],
        ['streambus restore /backup/all --log-dirs data --node-id 2 --restore-id a', 'only broker 2, into data']
      ])}

Nothing is overwritten: move old data away first. Run this as the user that runs the broker, because the files will
belong to you. The command prints how to start what it has restored.

A cluster backup becomes a new cluster. The backup of one of several brokers becomes a cluster of one, which others can
join with empty directories; leave out cluster.join for it.`
    )
}
