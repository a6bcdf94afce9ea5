// Arguments and help of the `streambus queues` commands that act on one job or schedule.
import type { Command } from 'commander'
import { type Definition, examples, lazy } from './define.ts'

const JOB_HELP = `<job> is a job's id, or its position as PARTITION:OFFSET. An id stands for all unfinished jobs
that have it. The exit code is 1 if there is no such job, or if its state does not allow the change.
See docs/JOBS.md.`

export function defineJobCommands(definition: Definition, queues: Command): void {
  const command = (usage: string, description: string): Command =>
    queues
      .command(usage)
      .description(description)
      .option('-t, --topic <topic>', 'required if the queue has several topics')
  const change = (usage: string, description: string): Command =>
    command(usage, description).option('-y, --yes', 'skip the confirmation prompt')
  const help = (...rows: Parameters<typeof examples>[0]): string => `${examples(rows)}\n\n${JOB_HELP}`
  command('job <group> <job>', 'show an unfinished or dead job')
    .action(lazy(definition, async () => (await import('../commands/queue-jobs.ts')).queuesJob))
    .addHelpText(
      'after',
      help(['streambus queues job mailers welcome-42', ''], ['streambus queues job mailers 0:17 --json', ''])
    )
  change('cancel <group> <job>', 'cancel a job that no worker holds')
    .action(lazy(definition, async () => (await import('../commands/queue-jobs.ts')).queuesCancel))
    .addHelpText('after', help(['streambus queues cancel mailers welcome-42', 'prompts first']))
  change('retry <group> <job>', 'run a delayed or backing-off job now, or redrive a dead job')
    .action(lazy(definition, async () => (await import('../commands/queue-jobs.ts')).queuesRetry))
    .addHelpText('after', help(['streambus queues retry mailers welcome-42', 'says which of the two it does']))
  change('move <group> <job>', 'move a waiting job to another time')
    .option('--to <time>', 'the new time: 2030-11-01T12:00Z, now')
    .option('--delay <duration>', 'the new time, counted from now: 2h')
    .action(lazy(definition, async () => (await import('../commands/queue-jobs.ts')).queuesMove))
    .addHelpText('after', help(['streambus queues move mailers welcome-42 --delay 2h', '']))
  change('unschedule <group> <schedule>', 'remove a schedule; its jobs that are already due still run')
    .option('--if-exists', 'do not fail if the schedule does not exist')
    .action(lazy(definition, async () => (await import('../commands/queue-jobs.ts')).queuesUnschedule))
    .addHelpText('after', examples([['streambus queues unschedule reports daily', 'prompts first']]))
}
