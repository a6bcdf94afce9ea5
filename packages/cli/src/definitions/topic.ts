// Arguments and help of the `streambus topic` commands.
import type { Command } from 'commander'
import {
  collect,
  DATA_LOSS_OPTION,
  type Definition,
  examples,
  INTERNAL_OPTION,
  integerOption,
  lazy,
  SETTINGS_HELP
} from './define.ts'
import { defineTopicRestore } from './topic-restore.ts'
import { defineUndelete } from './topic-undelete.ts'

const PARTITIONS_MAX = 100_000

export function defineTopic(definition: Definition): void {
  const topic = definition.program.command('topic').description('list, create, describe, delete and alter topics')
  topic.addHelpText('after', examples([['streambus topic create orders --partitions 3', '']]))
  defineListAndDescribe(definition, topic)
  defineCreate(definition, topic)
  defineDelete(definition, topic)
  defineUndelete(definition, topic)
  defineAlter(definition, topic)
  defineTopicRestore(definition, topic)
}

function defineListAndDescribe(definition: Definition, topic: Command): void {
  topic
    .command('list')
    .description('list all topics')
    .option(...INTERNAL_OPTION)
    .action(lazy(definition, async () => (await import('../commands/topic.ts')).topicList))
    .addHelpText('after', examples([["streambus topic list --json | jq -r '.[].name'", 'names only']]))

  topic
    .command('describe <name...>')
    .description('show partitions, leaders, replicas, offsets and setting overrides of topics')
    .action(lazy(definition, async () => (await import('../commands/topic-describe.ts')).topicDescribe))
    .addHelpText('after', examples([['streambus topic describe orders', '']]))
}

function defineCreate(definition: Definition, topic: Command): void {
  topic
    .command('create <name...>')
    .description('create topics')
    .option(
      '-p, --partitions <n>',
      "number of partitions (default: the broker's num.partitions)",
      integerOption('-p', 1, PARTITIONS_MAX)
    )
    .option(
      '-r, --replication-factor <n>',
      "replication factor (default: the broker's default.replication.factor)",
      integerOption('-r', 1, 100)
    )
    .option('-c, --config <name=value>', 'a topic setting (repeatable)', collect)
    .option('--if-not-exists', 'do not fail if a topic already exists')
    .option('--dry-run', 'validate without changing anything')
    .action(lazy(definition, async () => (await import('../commands/topic.ts')).topicCreate))
    .addHelpText(
      'after',
      examples([
        ['streambus topic create orders --partitions 3', ''],
        ['streambus topic create clicks -c retention.ms=3d -c retention.bytes=5GB', '5 GB per partition']
      ]) + SETTINGS_HELP
    )
}

function defineDelete(definition: Definition, topic: Command): void {
  topic
    .command('delete <name...>')
    .description('delete topics and all their records')
    .option('--if-exists', 'do not fail if a topic does not exist')
    .option(...DATA_LOSS_OPTION)
    .action(lazy(definition, async () => (await import('../commands/topic.ts')).topicDelete))
    .addHelpText(
      'after',
      examples([
        ['streambus topic delete orders clicks', 'on a terminal, prompts first'],
        ['streambus topic undelete orders', 'undoes it, if the cluster keeps deleted topics']
      ])
    )
}

function defineAlter(definition: Definition, topic: Command): void {
  topic
    .command('alter <name>')
    .description('add partitions or change settings')
    .option('-p, --partitions <n>', 'new partition count; it can only increase', integerOption('-p', 1, PARTITIONS_MAX))
    .option('-c, --config <name=value>', 'a setting to change (repeatable)', collect)
    .option('--delete-config <name>', 'a setting to reset to its default (repeatable)', collect)
    .option('--dry-run', 'validate without changing anything')
    .option(...DATA_LOSS_OPTION)
    .action(lazy(definition, async () => (await import('../commands/topic.ts')).topicAlter))
    .addHelpText(
      'after',
      examples([
        ['streambus topic alter orders --partitions 6', 'existing keys may map to different partitions afterwards'],
        ['streambus topic alter orders -c retention.ms=12h --delete-config segment.ms', '']
      ]) + SETTINGS_HELP
    )
}
