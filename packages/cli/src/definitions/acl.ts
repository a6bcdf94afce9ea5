// Arguments and help of the `streambus acl` commands.
import type { Command } from 'commander'
import { collect, type Definition, examples, lazy } from './define.ts'

const WORDS = `

A principal is a name (alice is User:alice), or '*' for everybody. Operations: all, read, write, create, delete, alter,
describe, describe-configs, alter-configs, idempotent-write, cluster-action.`

/** `streambus acl list|add|remove|test` */
export function defineAcl(definition: Definition): void {
  const acl = definition.program.command('acl').description('access rules: who may do what')
  acl.addHelpText('after', examples([['streambus acl test alice write --topic orders', 'may she, and by which rule?']]))
  defineList(definition, acl)
  defineAdd(definition, acl)
  defineRemove(definition, acl)
  defineTest(definition, acl)
}

function withResources(command: Command): Command {
  return command
    .option('-t, --topic <topic>', 'a topic; may be given several times', collect)
    .option('-g, --group <group>', 'a consumer group; may be given several times', collect)
    .option('--transactional-id <id>', 'a transactional id; may be given several times', collect)
    .option('--subject <subject>', 'a schema subject; may be given several times', collect)
    .option('--cluster', 'the cluster itself')
}

function defineList(definition: Definition, acl: Command): void {
  withResources(acl.command('list [principal]'))
    .description('list the rules, all or those about a principal or a resource')
    .action(lazy(definition, async () => (await import('../commands/acl-list.ts')).aclList))
    .addHelpText(
      'after',
      examples([
        ['streambus acl list', ''],
        ['streambus acl list --topic orders', 'every rule that applies to it, also by a prefix or *']
      ])
    )
}

function defineAdd(definition: Definition, acl: Command): void {
  withResources(acl.command('add <principal> <operation...>'))
    .description('allow a principal operations on resources, or deny them')
    .option('--prefix', 'the names are what names of resources begin with')
    .option('--deny', 'deny instead of allow; wins over every rule that allows')
    .option('--host <address>', 'only for requests from this IP address')
    .action(lazy(definition, async () => (await import('../commands/acl-add.ts')).aclAdd))
    .addHelpText(
      'after',
      `${examples([
        ['streambus acl add alice write --topic orders', 'to produce'],
        ['streambus acl add bob read --topic orders --group billing', 'to consume'],
        ['streambus acl add ops all --topic "*" --group "*" --cluster', ''],
        ['streambus acl add team read --topic team- --prefix', 'all topics that begin with team-']
      ])}${WORDS}`
    )
}

function defineRemove(definition: Definition, acl: Command): void {
  withResources(acl.command('remove <principal> [operation...]'))
    .description('remove rules about a principal: all, or those for some operations or resources')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(lazy(definition, async () => (await import('../commands/acl-remove.ts')).aclRemove))
    .addHelpText(
      'after',
      examples([
        ['streambus acl remove alice write --topic orders', 'shows what would go, and asks'],
        ['streambus acl remove alice --yes', 'everything about alice']
      ])
    )
}

function defineTest(definition: Definition, acl: Command): void {
  withResources(acl.command('test <principal> <operation>'))
    .description('may a principal do this? Names the rule that decides; exits with 1 if not')
    .option('--host <address>', 'as if the request came from this IP address')
    .action(lazy(definition, async () => (await import('../commands/acl-test.ts')).aclTest))
    .addHelpText('after', `${examples([['streambus acl test alice write --topic orders', '']])}${WORDS}`)
}
