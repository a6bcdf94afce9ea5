// Arguments and help of the `streambus config` commands.
import { DATA_LOSS_OPTION, type Definition, examples, lazy, SETTINGS_HELP } from './define.ts'

const HELP = `KIND is 'topic', 'group' or 'broker'. NAME is a topic, a consumer group or a broker id; 'broker default'
means all brokers. Group settings apply to share groups and to the consumer protocol (KIP-848).`

export function defineConfig(definition: Definition): void {
  const config = definition.program
    .command('config')
    .description('show and change settings of topics, groups and brokers')
  config.addHelpText('after', `${examples([['streambus config describe topic orders', '']])}\n\n${HELP}`)

  config
    .command('describe <kind> <name>')
    .description('show settings that differ from their default')
    .option('-a, --all', 'show all settings')
    .action(lazy(definition, async () => (await import('../commands/config.ts')).configDescribe))
    .addHelpText('after', `${examples([['streambus config describe broker 1 --all', '']])}\n\n${HELP}`)

  config
    .command('set <kind> <name> <setting=value...>')
    .description('change settings')
    .option('--dry-run', 'validate without changing anything')
    .option(...DATA_LOSS_OPTION)
    .action(lazy(definition, async () => (await import('../commands/config.ts')).configSet))
    .addHelpText(
      'after',
      `${examples([['streambus config set topic orders retention.ms=12h', '']])}\n\n${HELP}${SETTINGS_HELP}`
    )

  config
    .command('delete <kind> <name> <setting...>')
    .description('reset settings to their defaults')
    .option('--dry-run', 'validate without changing anything')
    .option(...DATA_LOSS_OPTION)
    .action(lazy(definition, async () => (await import('../commands/config.ts')).configDelete))
    .addHelpText('after', `${examples([['streambus config delete topic orders retention.ms', '']])}\n\n${HELP}`)
}
