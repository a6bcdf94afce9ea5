// Arguments and help of the `streambus schema` commands.
import { type Command, Option } from 'commander'
import { collect, type Definition, examples, integerOption, lazy } from './define.ts'

const SUBJECTS_HELP = "A topic's subjects are TOPIC-value for its values and TOPIC-key for its keys."

export function defineSchema(definition: Definition): void {
  const schema = definition.program.command('schema').description('manage schemas in the schema registry')
  schema.addHelpText('after', `${examples([['streambus schema types orders > orders.ts', '']])}\n\n${SUBJECTS_HELP}`)

  schema
    .command('list')
    .description('list subjects')
    .action(lazy(definition, async () => (await import('../commands/schema.ts')).schemaList))
    .addHelpText('after', examples([['streambus schema list', '']]))

  schema
    .command('show <subject>')
    .description('print a schema')
    .option('--number <n>', 'the version to print (default: the latest)', integerOption('--number', 1))
    .action(lazy(definition, async () => (await import('../commands/schema.ts')).schemaShow))
    .addHelpText('after', `${examples([['streambus schema show orders-value > order.avsc', '']])}\n\n${SUBJECTS_HELP}`)

  schema
    .command('register <subject> <file>')
    .description('register a file (.avsc, .json, .proto, or - for standard input) as the next version of a subject')
    .addOption(
      new Option('--type <format>', 'the schema format (default: from the file extension)').choices([
        'avro',
        'json',
        'protobuf'
      ])
    )
    .option(
      '--reference <name=subject>',
      'a schema reference: the name used in the file, and SUBJECT or SUBJECT:VERSION (repeatable)',
      collect
    )
    .option('--dry-run', 'only check compatibility; exit code 1 with the reasons if incompatible')
    .action(lazy(definition, async () => (await import('../commands/schema.ts')).schemaRegister))
    .addHelpText(
      'after',
      `${examples([
        ['streambus schema register orders-value order.avsc', ''],
        ['streambus schema register orders-value order.proto --reference money.proto=money', '']
      ])}\n\n${SUBJECTS_HELP}\n` +
        'If the admin port requires a token, set STREAMBUS_ADMIN_TOKEN; if it requires a user, pass --command-config.'
    )

  defineCompatibilityAndDelete(definition, schema)

  schema
    .command('types <topic>')
    .description("generate TypeScript types from a topic's schema (Avro, JSON Schema)")
    .option('--key', 'use the key schema instead of the value schema')
    .action(lazy(definition, async () => (await import('../commands/schema-types.ts')).schemaTypes))
    .addHelpText('after', examples([['streambus schema types orders > orders.ts', '']]))
}

function defineCompatibilityAndDelete(definition: Definition, schema: Command): void {
  schema
    .command('compatibility [subject]')
    .description("show or change the compatibility level of a subject, or the registry's default")
    .option('--set <level>', 'NONE, BACKWARD, FORWARD or FULL; the last three also with _TRANSITIVE')
    .addOption(new Option('--reset', 'remove the configuration, so that the default applies').conflicts('set'))
    .action(lazy(definition, async () => (await import('../commands/schema.ts')).schemaCompatibility))
    .addHelpText('after', examples([['streambus schema compatibility orders-value --set FULL', '']]))

  schema
    .command('delete <subject>')
    .description('soft-delete a subject or one version; consumers can still fetch the schemas by id')
    .option('--number <n>', 'only this version', integerOption('--number', 1))
    .action(lazy(definition, async () => (await import('../commands/schema.ts')).schemaDelete))
    .addHelpText('after', examples([['streambus schema delete orders-value --number 2', '']]))
}
