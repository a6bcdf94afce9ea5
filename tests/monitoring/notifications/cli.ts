// Runs a `streambus` command against one broker.
import { runCommand } from '../../../tools/drill/run-cli.ts'

/** Returns the output, after `exit CODE: ` if the command fails. */
export async function runCli(
  { bootstrap, adminUrl }: { readonly bootstrap: string; readonly adminUrl: string },
  command: string,
  env: Readonly<Record<string, string>> = {}
): Promise<string> {
  const { exitCode, output } = await runCommand(['-b', bootstrap, '--admin', adminUrl, ...command.split(' ')], { env })
  return exitCode === 0 ? output : `exit ${exitCode}: ${output}`
}
