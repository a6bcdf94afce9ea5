// Arguments and help of `streambus top`.
import { type Definition, examples, INTERNAL_OPTION, lazy, milliseconds } from './define.ts'

const INTERVAL_MS = 2000

/** `top` */
export function defineTop(definition: Definition): void {
  definition.program
    .command('top')
    .description(
      "show the cluster's throughput, disk usage and lag live, and one broker's latency, requests and topics"
    )
    .option('--interval <ms>', 'refresh interval', milliseconds('--interval'), INTERVAL_MS)
    .option(...INTERNAL_OPTION)
    .option('--once', 'print once and exit (the default without a terminal)')
    .action(lazy(definition, async () => (await import('../commands/top.ts')).top))
    .addHelpText(
      'after',
      examples([
        ['streambus top', ''],
        ['streambus top -b broker1:9092 --interval 500', ''],
        ['streambus top --json', 'one sample for scripts; rates are per second']
      ])
    )
}
