// `streambus acl remove`: removes a principal's ACLs after confirmation.
import { deleteAcls, describeAcls, viaAnyBroker, viaController } from '@streambus/admin'
import { type AclRule, principalOf, WILDCARD } from '@streambus/admin/acl'
import { check } from '@streambus/client'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { operationOf, type ResourceOptions, resourcesOf, ruleText } from '../options/acl.ts'
import { printJson } from '../output/table.ts'
import { confirm } from '../prompt.ts'

export interface AclRemoveOptions extends ResourceOptions {
  readonly yes?: boolean
  /** Without --exact, an omitted `prefix`, `deny` or `host` matches any value. */
  readonly exact?: boolean
  readonly prefix?: boolean
  readonly deny?: boolean
  readonly host?: string
}

/** Matches resource names exactly: `--topic orders` does not remove wildcard ACLs. */
export async function aclRemove(call: Call<AclRemoveOptions>): Promise<number> {
  const { io, options } = call
  return withController(call, async cluster => {
    const rules = (await describeAcls(viaAnyBroker(cluster))).filter(chosenBy(call))
    if (rules.length === 0) {
      io.stderr.line('no matching ACLs')
      return ExitCode.failure
    }
    if (!options.yes) {
      for (const rule of rules) io.stderr.line(ruleText(rule))
      if (!(await confirm(io, `remove ${rules.length === 1 ? 'this ACL' : `these ${rules.length} ACLs`}?`))) {
        io.stderr.line('nothing was removed')
        return ExitCode.failure
      }
    }
    const results = await deleteAcls(viaController(cluster), rules)
    for (const [i, result] of results.entries()) check(`ACL "${ruleText(rules[i] as AclRule)}"`, result)
    if (options.json) printJson(io.stdout, rules)
    else for (const rule of rules) io.stdout.line(`removed: ${ruleText(rule)}`)
    return ExitCode.ok
  })
}

function chosenBy({ args, options }: Call<AclRemoveOptions>): (rule: AclRule) => boolean {
  const [name = '', ...words] = args
  const principal = principalOf(name)
  const operations = new Set(words.flatMap(word => word.split(',')).map(operationOf))
  const resources = resourcesOf(options)
  const { exact = false, prefix = false, deny = false, host } = options
  return rule =>
    rule.principal === principal &&
    (!(exact || prefix) || rule.patternType === (prefix && rule.resourceType !== 'CLUSTER' ? 'PREFIXED' : 'LITERAL')) &&
    (!(exact || deny) || rule.permission === (deny ? 'DENY' : 'ALLOW')) &&
    (!(exact || host !== undefined) || rule.host === (host ?? WILDCARD)) &&
    (operations.size === 0 || operations.has(rule.operation)) &&
    (resources.length === 0 ||
      resources.some(({ type, name: resource }) => rule.resourceType === type && rule.resourceName === resource))
}
