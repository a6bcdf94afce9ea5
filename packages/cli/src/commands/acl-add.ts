// `streambus acl add`: adds ACLs that allow or deny operations on resources.
import { createAcls, viaController } from '@streambus/admin'
import { type AclRule, principalOf, ruleProblem, WILDCARD } from '@streambus/admin/acl'
import { check } from '@streambus/client'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { operationOf, type ResourceOptions, resourcesOf, ruleText } from '../options/acl.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface AclAddOptions extends ResourceOptions {
  readonly prefix?: boolean
  readonly deny?: boolean
  readonly host?: string
}

/** Adds one ACL per operation and resource. Existing ACLs are unchanged. */
export async function aclAdd(call: Call<AclAddOptions>): Promise<number> {
  const { io, options } = call
  const rules = rulesOf(call)
  const results = await withController(call, cluster => createAcls(viaController(cluster), rules))
  for (const [i, result] of results.entries()) check(`ACL "${ruleText(rules[i] as AclRule)}"`, result)
  if (options.json) printJson(io.stdout, rules)
  else for (const rule of rules) io.stdout.line(ruleText(rule))
  return ExitCode.ok
}

function rulesOf({ args, options }: Call<AclAddOptions>): AclRule[] {
  const [name = '', ...words] = args
  const resources = resourcesOf(options)
  if (resources.length === 0) {
    throw new UsageError('specify a resource: --topic, --group, --transactional-id, --subject or --cluster')
  }
  const operations = words.flatMap(word => word.split(',')).map(operationOf)
  return resources.flatMap(({ type, name: resourceName }) =>
    operations.map((operation): AclRule => {
      const rule: AclRule = {
        resourceType: type,
        resourceName,
        patternType: options.prefix === true && type !== 'CLUSTER' ? 'PREFIXED' : 'LITERAL',
        principal: principalOf(name),
        host: options.host ?? WILDCARD,
        operation,
        permission: options.deny === true ? 'DENY' : 'ALLOW'
      }
      const problem = ruleProblem(rule)
      if (problem !== null) throw new UsageError(problem)
      return rule
    })
  )
}
