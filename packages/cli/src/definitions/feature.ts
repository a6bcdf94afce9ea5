// Arguments and help of the `streambus feature` commands.
import { type Definition, examples, lazy } from './define.ts'

const MEANING = `
A feature is a part of the protocol that the whole cluster uses at one level. Clients learn of a change when they
connect anew, and go on with what they use until then.`

/** `feature list|set` */
export function defineFeature(definition: Definition): void {
  const feature = definition.program
    .command('feature')
    .description('show and change the protocol features of the cluster')
  feature.addHelpText('after', `${examples([['streambus feature list', '']])}\n${MEANING}`)

  feature
    .command('list')
    .description('list all features with their level')
    .action(lazy(definition, async () => (await import('../commands/feature-list.ts')).featureList))
    .addHelpText('after', `${examples([['streambus feature list', '']])}\n${MEANING}`)

  feature
    .command('set <feature=level...>')
    .description('raise or lower features, while the cluster runs; all of them or none')
    .option('--dry-run', 'check only, change nothing')
    .action(lazy(definition, async () => (await import('../commands/feature-set.ts')).featureSet))
    .addHelpText(
      'after',
      `${examples([
        ['streambus feature set metadata.version=26', 'finish an upgrade; it cannot be lowered again'],
        ['streambus feature set transaction.version=1', 'the older protocol of transactions'],
        ['streambus feature set transaction.version=2 --dry-run', '']
      ])}\n${MEANING}`
    )
}
