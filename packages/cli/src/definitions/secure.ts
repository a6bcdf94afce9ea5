// Arguments and help of the `streambus secure` commands.
import { collect, type Definition, examples, lazy } from './define.ts'

/** `streambus secure init` */
export function defineSecure(definition: Definition): void {
  const secure = definition.program
    .command('secure')
    .description('generate TLS certificates and administrator credentials')
  secure
    .command('init')
    .description('create a CA, a broker certificate, an administrator and an admin token; existing files are kept')
    .option('--dir <directory>', 'output directory', 'secure')
    .option('--host <name>', 'a host name or IP address that clients use for the broker (repeatable)', collect)
    .option('--renew', 'issue a new broker certificate from the same CA, for the existing names and each --host')
    .action(lazy(definition, async () => (await import('../commands/secure-init.ts')).secureInit))
    .addHelpText(
      'after',
      `${examples([
        ['streambus secure init --host broker.example.com', ''],
        ['streambus secure init --renew', 'a running broker reloads it within 10 s'],
        ['streambus start --secure', 'runs this step on the first start']
      ])}

Prints the broker settings to stdout. Files with secrets are readable only by their owner.`
    )
}
