// `streambus acl list`: lists ACLs, optionally filtered by principal or resource.
import { principalOf } from '@streambus/broker/access-rules'
import { allRules, COLUMNS, isAbout, type ResourceOptions, resourcesOf } from '../acl/rules.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'

export async function aclList(call: Call<ResourceOptions>): Promise<number> {
  const { io, args, options } = call
  const [name] = args
  const principals = name === undefined ? null : [principalOf(name), 'User:*']
  const resources = resourcesOf(options)
  const rules = (await withCluster(call, allRules))
    .filter(rule => principals === null || principals.includes(rule.principal))
    .filter(rule => resources.length === 0 || resources.some(resource => isAbout(rule, resource)))
    .sort((a, b) => (a.principal === b.principal ? 0 : a.principal < b.principal ? -1 : 1))
  if (options.json) printJson(io.stdout, rules)
  else if (rules.length === 0) io.stderr.line('no ACLs')
  else printTable(io.stdout, COLUMNS, rules)
  return ExitCode.ok
}
