// Arguments and help of the `streambus group` commands.
import type { Command } from 'commander'
import { collect, type Definition, examples, lazy, withWatch } from './define.ts'

export function defineGroup(definition: Definition): void {
  const group = definition.program.command('group').description('consumer groups: members, offsets and lag')
  group.addHelpText('after', examples([['streambus group lag', 'the lag of every group']]))
  defineList(definition, group)
  defineDescribe(definition, group)
  defineLag(definition, group)
  defineReset(definition, group)
  defineDelete(definition, group)
  defineDeleteOffsets(definition, group)
}

function defineList(definition: Definition, group: Command): void {
  const command = group
    .command('list')
    .description('list all groups')
    .option('--state <state>', 'only groups in this state, such as Stable or Empty (repeatable)', collect)
    .option('--type <type>', 'only groups of this type: classic, consumer, share or streams (repeatable)', collect)
  withWatch(command)
    .action(lazy(definition, async () => (await import('../commands/group-list.ts')).groupList))
    .addHelpText(
      'after',
      examples([
        ['streambus group list', ''],
        ['streambus group list --state Empty', 'groups without members'],
        ["streambus group list --json | jq -r '.[].group'", 'names only']
      ])
    )
}

function defineDescribe(definition: Definition, group: Command): void {
  const command = group
    .command('describe <group...>')
    .description('show state, members, committed offsets and lag of groups')
    .option('--members', 'show members and their assignments instead of offsets')
    .option('--state', 'show only state, assignor, coordinator and number of members')
  withWatch(command)
    .action(lazy(definition, async () => (await import('../commands/group-describe.ts')).groupDescribe))
    .addHelpText(
      'after',
      `${examples([
        ['streambus group describe billing', ''],
        ['streambus group describe billing --members', "each member's assignment"]
      ])}

For protocols other than the consumer's, such as Kafka Connect's, only the size of an assignment is shown.`
    )
}

function defineLag(definition: Definition, group: Command): void {
  const command = group
    .command('lag [group...]')
    .description('show consumer lag per group and partition (default: all groups)')
  withWatch(command)
    .action(lazy(definition, async () => (await import('../commands/group-lag.ts')).groupLag))
    .addHelpText(
      'after',
      `${examples([
        ['streambus group lag', ''],
        ['streambus group lag billing --watch --interval 500', ''],
        ["streambus group lag --json | jq '.[] | {group, totalLag}'", '']
      ])}

A group's LAG is its number of unread records. OFFSET LAG and a partition's LAG are the log end offset minus the
committed offset, as in Kafka's tools, and so include transaction markers and aborted records. In JSON, LAG is
'unread' and OFFSET LAG is 'totalLag'. TIME LAG is the age of the oldest unread record. '-' means that there is
no committed offset. '?' means unknown, for example because a partition is offline; in JSON both are null. With
StreamBus, STATUS is the coordinator's verdict, and the totals omit topics that the group no longer subscribes to.`
    )
}

/** Adds the options that select the partitions and the target of an offset reset. */
export function withResetOptions(command: Command): Command {
  return command
    .option('-t, --topic <topic[:0,1,…]>', 'a topic, or some of its partitions (repeatable)', collect)
    .option('--all-topics', 'every partition for which the group has committed an offset')
    .option('--to-earliest', 'to the log start offset')
    .option('--to-latest', 'to the log end offset')
    .option('--to-offset <n>', 'to this offset')
    .option('--shift-by <n>', 'forward by this many offsets, or backward if negative')
    .option(
      '--to-datetime <time>',
      'to the first record at or after this time: 2026-11-01T12:00Z, 2h (ago), or Unix time in seconds or ms'
    )
    .option(
      '--by-duration <duration>',
      'to the first record that is not older than this: 90m, 2h30m, 7d, or ISO 8601 such as PT1H'
    )
    .option('--from-file <file>', 'to the offsets in a CSV file (topic,partition,offset), as printed by --export')
    .option(
      '--export',
      'print the new offsets as CSV (topic,partition,offset), or the current offsets if no target is given'
    )
    .option('--dry-run', 'print the changes without committing them (the default)')
    .option('--execute', 'commit the new offsets')
}

function defineReset(definition: Definition, group: Command): void {
  const command = group
    .command('reset-offsets <group>')
    .description('reset the committed offsets of an inactive group; a dry run unless --execute is given')
  withResetOptions(command)
    .action(lazy(definition, async () => (await import('../commands/group-reset-offsets.ts')).groupResetOffsets))
    .addHelpText(
      'after',
      `${examples([
        ['streambus group reset-offsets billing --topic orders --to-earliest', 'shows old and new offsets'],
        ['streambus group reset-offsets billing --topic orders --to-earliest --execute', ''],
        ['streambus group reset-offsets billing --topic orders:0,2 --shift-by -100', ''],
        ['streambus group reset-offsets billing --all-topics --by-duration 90m', ''],
        ['streambus group reset-offsets billing --all-topics --export > saved.csv', 'saves the current offsets'],
        ['streambus group reset-offsets billing --from-file saved.csv --execute', 'restores them']
      ])}

An out-of-range offset is clamped to the log start or end, with a warning. A time after the last record means the end.
Stop the group's consumers first: while a group has members, only they can commit.`
    )
}

function defineDelete(definition: Definition, group: Command): void {
  group
    .command('delete <group...>')
    .description('delete inactive groups and their committed offsets')
    .option('-y, --yes', 'skip the confirmation prompt')
    .option('--if-exists', 'do not fail if a group does not exist')
    .action(lazy(definition, async () => (await import('../commands/group-delete.ts')).groupDelete))
    .addHelpText(
      'after',
      examples([
        ['streambus group delete billing', 'prompts first; cannot be undone'],
        ['streambus group delete billing audit --yes', '']
      ])
    )
}

function defineDeleteOffsets(definition: Definition, group: Command): void {
  group
    .command('delete-offsets <group> <topic>')
    .description("delete a group's committed offsets for a topic that it no longer subscribes to")
    .option('-y, --yes', 'skip the confirmation prompt')
    .action(lazy(definition, async () => (await import('../commands/group-delete.ts')).groupDeleteOffsets))
    .addHelpText(
      'after',
      examples([['streambus group delete-offsets billing orders', 'prompts first; cannot be undone']])
    )
}
