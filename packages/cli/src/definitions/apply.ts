// Arguments and help of `streambus export` and `streambus apply`.
import { collect, type Definition, examples, lazy } from './define.ts'

const REGISTRY_OPTION = [
  '--schema-registry <url>',
  "a separate schema registry, or none (default: the one on the broker's admin port)"
] as const
const REGISTRY_HELP = 'For a separate registry with basic authentication, set SCHEMA_REGISTRY_AUTH to USER:PASSWORD.'

export function defineApply(definition: Definition): void {
  definition.program
    .command('export [file]')
    .description('write the topics, configs, users, ACLs, quotas and schemas of a cluster as YAML (default: to stdout)')
    .option(...REGISTRY_OPTION)
    .option('--allow-partial', 'write the export even if some resources cannot be read')
    .action(lazy(definition, async () => (await import('../commands/export.ts')).exportCommand))
    .addHelpText(
      'after',
      `${examples([
        ['streambus export cluster.yaml', ''],
        ['streambus export -b kafka:9092 --schema-registry http://registry:8081', 'from Apache Kafka']
      ])}\n\n${REGISTRY_HELP}`
    )

  definition.program
    .command('apply')
    .description('create and update the resources that a YAML file declares')
    .requiredOption('-f, --file <file>', 'a resource file, or - for standard input (repeatable)', collect)
    .option('--dry-run', 'validate the file and print the plan without changing anything')
    .option('--prune', "also delete what the file's sections do not list")
    .option('-y, --yes', 'do not ask before pruning or removing records')
    .option('--principal <name>', 'with --prune: your principal, if it is not your SASL username')
    .option(...REGISTRY_OPTION)
    .action(lazy(definition, async () => (await import('../commands/apply.ts')).apply))
    .addHelpText(
      'after',
      `${examples([
        ['streambus apply -f cluster.yaml --dry-run', 'shows the plan'],
        ['streambus apply -f cluster.yaml', 'deletes nothing'],
        ['streambus apply -f cluster.yaml --prune', 'asks before it deletes']
      ])}\n\n${REGISTRY_HELP}`
    )
}
