// Arguments and help of the `streambus feature` commands.
import { type Definition, examples, lazy } from './define.ts'

const MEANING = `
A feature level applies to the whole cluster (KIP-584). Clients see a change when they reconnect, and keep using the
previous level until then.`

/** `feature list|set` */
export function defineFeature(definition: Definition): void {
  const feature = definition.program.command('feature').description("show and change the cluster's feature levels")
  feature.addHelpText('after', `${examples([['streambus feature list', '']])}\n${MEANING}`)

  feature
    .command('list')
    .description('list all features and their levels')
    .action(lazy(definition, async () => (await import('../commands/feature-list.ts')).featureList))
    .addHelpText('after', `${examples([['streambus feature list', '']])}\n${MEANING}`)

  feature
    .command('set <feature=level...>')
    .description('upgrade or downgrade feature levels online, atomically')
    .option('--dry-run', 'validate without changing anything')
    .action(lazy(definition, async () => (await import('../commands/feature-set.ts')).featureSet))
    .addHelpText(
      'after',
      `${examples([
        ['streambus feature set metadata.version=28', 'finalizes a rolling upgrade; cannot be reverted'],
        ['streambus feature set transaction.version=1', 'the transaction protocol before KIP-890'],
        ['streambus feature set transaction.version=2 --dry-run', '']
      ])}\n${MEANING}`
    )
}
