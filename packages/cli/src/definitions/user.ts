// Arguments and help of the `streambus user` commands.
import type { Command } from 'commander'
import { type Definition, examples, lazy } from './define.ts'

const PASSWORD_HELP = `

On a terminal the command prompts for the password; otherwise it reads the first line of stdin. The password is never
an argument, because other local users can see arguments.`

/** `streambus user list|add|set-password|delete` */
export function defineUser(definition: Definition): void {
  const user = definition.program.command('user').description('manage SCRAM users and passwords')
  user
    .command('list')
    .description('list SCRAM users')
    .action(lazy(definition, async () => (await import('../commands/user-list.ts')).userList))
    .addHelpText('after', examples([['streambus user list', '']]))
  withPassword(user.command('add <name>').description('add a user with a password'))
    .action(lazy(definition, async () => (await import('../commands/user-add.ts')).userAdd))
    .addHelpText(
      'after',
      `${examples([
        ['streambus user add alice', 'prompts for the password'],
        ['streambus user add alice --generate', 'generates a password and prints it'],
        ['streambus user add alice < password.txt', '']
      ])}${PASSWORD_HELP}`
    )
  withPassword(user.command('set-password <name>').description('change the password of a user'))
    .action(lazy(definition, async () => (await import('../commands/user-set-password.ts')).userSetPassword))
    .addHelpText('after', `${examples([['streambus user set-password alice', '']])}${PASSWORD_HELP}`)
  user
    .command('delete <name>')
    .description('delete a user; new connections fail to authenticate, and existing ones stay open')
    .action(lazy(definition, async () => (await import('../commands/user-delete.ts')).userDelete))
    .addHelpText('after', examples([['streambus user delete alice', '']]))
}

function withPassword(command: Command): Command {
  return command.option('--generate', 'generate a 32-character password and print it')
}
