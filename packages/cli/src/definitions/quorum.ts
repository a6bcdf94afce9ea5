// Arguments and help of the `streambus quorum` commands.
import { type Definition, examples, lazy } from './define.ts'

/** `quorum describe` */
export function defineQuorum(definition: Definition): void {
  const quorum = definition.program.command('quorum').description('inspect the metadata quorum')
  quorum.addHelpText('after', examples([['streambus quorum describe', '']]))

  quorum
    .command('describe')
    .description('show the active controller, voters, observers and their replication lag')
    .action(lazy(definition, async () => (await import('../commands/quorum-describe.ts')).quorumDescribe))
    .addHelpText(
      'after',
      `${examples([['streambus quorum describe', '']])}
Metadata changes require a majority of the voters. Voters are chosen automatically: an odd number of brokers, at most
five. Use \`streambus cluster leave\` to remove a broker that will not return.`
    )
}
