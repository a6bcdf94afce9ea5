// `streambus acl list`: lists ACLs, optionally filtered by principal or resource.
import { describeAcls, viaAnyBroker } from '@streambus/admin'
import { type AclRule, lower, matchesResourceName, principalOf, resourceText, WILDCARD } from '@streambus/admin/acl'
import { printable } from '@streambus/admin/format'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { type ResourceOptions, resourcesOf } from '../options/acl.ts'
import { type Column, printJson, printTable } from '../output/table.ts'

const COLUMNS: readonly Column<AclRule>[] = [
  { title: 'PRINCIPAL', value: rule => printable(rule.principal) },
  { title: '', value: rule => (rule.permission === 'ALLOW' ? 'may' : 'must not') },
  { title: 'OPERATION', value: rule => lower(rule.operation) },
  { title: 'RESOURCE', value: rule => printable(resourceText(rule)) },
  { title: 'FROM', value: rule => (rule.host === WILDCARD ? 'anywhere' : rule.host) }
]

export async function aclList(call: Call<ResourceOptions>): Promise<number> {
  const { io, args, options } = call
  const [name] = args
  const principals = name === undefined ? null : [principalOf(name), 'User:*']
  const resources = resourcesOf(options)
  const matchesAnyResource = (rule: AclRule): boolean =>
    resources.some(resource => rule.resourceType === resource.type && matchesResourceName(rule, resource.name))
  const rules = (await withCluster(call, cluster => describeAcls(viaAnyBroker(cluster))))
    .filter(rule => principals === null || principals.includes(rule.principal))
    .filter(rule => resources.length === 0 || matchesAnyResource(rule))
    .sort((a, b) => (a.principal === b.principal ? 0 : a.principal < b.principal ? -1 : 1))
  if (options.json) printJson(io.stdout, rules)
  else if (rules.length === 0) io.stderr.line('no ACLs')
  else printTable(io.stdout, COLUMNS, rules)
  return ExitCode.ok
}
