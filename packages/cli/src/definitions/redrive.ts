// Arguments and help of `streambus redrive`.
import { type Definition, examples, lazy, whole } from './define.ts'

export function defineRedrive(definition: Definition): void {
  definition.program
    .command('redrive <dead-letter-topic>')
    .description("send a share group's dead letters back to their source topics")
    .option('-g, --group <group>', 'only the letters of this share group')
    .option('-t, --topic <topic>', 'only the letters from this source topic')
    .option('-p, --partition <n>', 'only this partition of the dead-letter topic', whole('--partition', 0))
    .option('--offset <n[-m]>', 'with --partition: only the letter at this offset, or those from n to m')
    .option('--since <time>', 'only letters written at or after this time: 2026-11-01T12:00Z, 2h')
    .option('--until <time>', 'only letters written before this time')
    .option('--include-unverified', 'also send jobs that may have been redriven before')
    .option('--dry-run', 'print what would be sent')
    .option('-y, --yes', 'skip the confirmation prompt')
    .action(lazy(definition, async () => (await import('../commands/redrive.ts')).redrive))
    .addHelpText(
      'after',
      `${examples([
        ['streambus redrive dlq.emails', 'previews, then prompts'],
        ['streambus redrive dlq.emails --group mailer --since 2h --dry-run', ''],
        ['streambus redrive dlq.emails --topic emails --yes', 'in a script']
      ])}

Each job returns to its source partition, where every group of that topic receives it. A job that was redriven before is
skipped, so the command is safe to repeat. Letters name their source topic in a header: use --topic with --yes unless
you trust every producer of the dead-letter topic. The exit code is 1 if a selected letter cannot be redriven.
See docs/QUEUES.md.`
    )
}
