// Arguments and help of `streambus topic list-deleted`, `undelete` and `purge`.
import type { Command } from 'commander'
import { type Definition, examples, lazy } from './define.ts'

export function defineUndelete(definition: Definition, topic: Command): void {
  topic
    .command('list-deleted')
    .description('list the deleted topics that can be undeleted')
    .action(lazy(definition, async () => (await import('../commands/topic-undelete.ts')).topicListDeleted))
    .addHelpText('after', examples([['streambus topic list-deleted', '']]))

  topic
    .command('undelete <name>')
    .description("bring a deleted topic back, with its records, settings and groups' offsets")
    .option('--as <name>', 'give the topic another name')
    .option('--id <id>', 'the topic id, if several deleted topics have this name')
    .option('--replace', 'delete the topic that has taken the name; stop its clients first')
    .option('-y, --yes', 'do not prompt for confirmation of --replace')
    .option('--allow-incomplete', 'continue even if partitions have no complete replica, or a coordinator is down')
    .option('--dry-run', 'validate without changing anything')
    .action(lazy(definition, async () => (await import('../commands/topic-undelete.ts')).topicUndelete))
    .addHelpText(
      'after',
      examples([
        ['streambus topic undelete orders', ''],
        ['streambus topic undelete orders --as orders-old', ''],
        ['streambus topic undelete orders --replace', 'a producer has auto-created orders again']
      ])
    )

  topic
    .command('purge [name]')
    .description('erase the files of a deleted topic now, so that it cannot be undeleted')
    .option('--id <id>', 'only the topic with this id (default: all deleted topics with this name)')
    .option('--all', 'all topics that `topic list-deleted` shows')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(lazy(definition, async () => (await import('../commands/topic-undelete.ts')).topicPurge))
    .addHelpText(
      'after',
      examples([
        ['streambus topic purge orders --yes', 'cannot be undone'],
        ['streambus topic purge --all', '']
      ])
    )
}
