// Arguments and help of `streambus topic restore` and `streambus topic restores`.
import type { Command } from 'commander'
import { collect, type Definition, examples, integerOption, lazy } from './define.ts'

export function defineTopicRestore(definition: Definition, topic: Command): void {
  topic
    .command('restore <name...>')
    .description('restore topics from a backup into the running cluster')
    .requiredOption('--from <backup>', 'an object store (s3://… or file:///…), or a backup directory')
    .option(
      '--at <time|cut>',
      'with an object store: this cut, or the last one until this time (default: the latest that has the topics)'
    )
    .option('--as <name>', 'restore one topic under this name')
    .option('--group <id>', "also restore this group's offsets or job queue (repeatable)", collect)
    .option('--all-groups', 'also restore the offsets and job queues of all groups')
    .option(
      '-r, --replication-factor <n>',
      'replication factor (default: the original, at most the number of brokers)',
      integerOption('-r', 1, 100)
    )
    .option('-c, --config <name=value>', 'override a saved topic setting (repeatable)', collect)
    .option('--ignore-schemas', "restore from another cluster even if its schema ids differ from this cluster's")
    .option(
      '--remote-storage-url <url>',
      "for a single-broker backup of tiered topics: that broker's object store, or none for only the local records"
    )
    .option('--dry-run', 'show what would be restored, without changing the cluster')
    .option('--progress', 'show progress on stderr even if it is not a terminal')
    .action(lazy(definition, async () => (await import('../commands/topic-restore.ts')).topicRestore))
    .addHelpText(
      'after',
      `${examples([
        ['streambus topic restore orders --from s3://bucket/prod --all-groups', 'a deleted topic'],
        ['streambus topic restore orders --from s3://bucket/prod --at 2h --as old', 'as of two hours ago'],
        ['streambus topic restore orders payments --from /backup/monday', '']
      ])}

Records keep their offsets, and transactions stay whole. Clients see the topics only when all of them are complete.
An existing topic is never overwritten. After an interruption, run the command again to resume.`
    )

  topic
    .command('restores')
    .description('list or cancel unfinished topic restores')
    .option('--cancel <name>', 'delete what was restored of this topic, and free its name')
    .action(lazy(definition, async () => (await import('../commands/topic-restore.ts')).topicRestores))
    .addHelpText('after', examples([['streambus topic restores --cancel orders', '']]))
}
