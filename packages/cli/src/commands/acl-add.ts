// `streambus acl add`: adds ACLs that allow or deny operations on resources.
import { type AclRule, creationOf, principalOf, ruleProblem, WILDCARD } from '@streambus/broker/access-rules'
import { check } from '@streambus/client'
import { createAclsApi } from '@streambus/protocol'
import { operationOf, type ResourceOptions, resourcesOf, ruleText } from '../acl/rules.ts'
import { withController } from '../controller.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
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
  const creations = rules.map(creationOf)
  const { results } = await withController(call, cluster =>
    cluster.retry(async () => (await cluster.controller()).send(createAclsApi, { creations }))
  )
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
