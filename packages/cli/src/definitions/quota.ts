// Arguments and help of the `streambus quota` commands.
import { type Command, Option } from 'commander'
import { type Definition, examples, lazy } from './define.ts'

const QUOTA_HELP = `

The most specific quota applies: user and client id, then user, then client id; a named quota overrides --each-user and
--each-client. Clients over their quota are throttled and lose no data. A burst may use up to ten seconds of quota.`

export function defineQuota(definition: Definition): void {
  const quota = definition.program.command('quota').description('list, set and remove client quotas')
  quota.addHelpText('after', examples([['streambus quota set --user alice --produce 10MB', 'bytes per second']]))
  quota
    .command('list')
    .description('list all quotas')
    .action(lazy(definition, async () => (await import('../commands/quota.ts')).quotaList))
    .addHelpText('after', examples([['streambus quota list', '']]))
  withEntity(quota.command('set'))
    .description('set quotas for a user, a client id, or their defaults')
    .option('--produce <size>', 'produce rate in bytes per second, such as 500kB or 10MB')
    .option('--fetch <size>', 'fetch rate in bytes per second')
    .option('--requests <percent>', "share of the broker's request time, in percent")
    .option('--changes <number>', 'partitions created or deleted per second (controller_mutation_rate)')
    .action(lazy(definition, async () => (await import('../commands/quota.ts')).quotaSet))
    .addHelpText(
      'after',
      `${examples([
        ['streambus quota set --user alice --produce 10MB --fetch 50MB', ''],
        ['streambus quota set --each-user --produce 1MB', 'the default for users without their own quota'],
        ['streambus quota set --client-id batch --requests 20', '']
      ])}${QUOTA_HELP}`
    )
  withEntity(quota.command('remove'))
    .description('remove all quotas of a user, a client id, or a user and client id pair')
    .action(lazy(definition, async () => (await import('../commands/quota.ts')).quotaRemove))
    .addHelpText('after', examples([['streambus quota remove --user alice', '']]))
}

function withEntity(command: Command): Command {
  return command
    .option('-u, --user <name>', 'this user')
    .addOption(new Option('--each-user', 'the default for users without their own quota').conflicts('user'))
    .option('--client-id <id>', "this client id; with a user, only that user's connections")
    .addOption(new Option('--each-client', 'the default for client ids without their own quota').conflicts('clientId'))
}
