// `streambus acl test`: reports whether a principal is authorized, and which ACL decides.
import { type AclRule, Authorizer, principalOf, RuleSet, verdictText } from '@streambus/broker/access-rules'
import type { ClusterClient } from '@streambus/wire-client'
import { allRules, operationOf, type ResourceOptions, resourcesOf } from '../acl/rules.ts'
import { withCluster } from '../cluster.ts'
import { describeConfigs, ResourceType } from '../config-resource.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printable } from '../output/format.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface AclTestOptions extends ResourceOptions {
  readonly host?: string
}

/** A host that matches no ACL's address. */
const ANYWHERE = 'anywhere'

interface Known {
  readonly rules: readonly AclRule[]
  /** Null: the broker does not show them. */
  readonly superUsers: readonly string[] | null
  readonly allowsUnruled: boolean
}

/** Runs the broker's authorizer locally, on the ACLs and settings that the broker returns. */
export async function aclTest(call: Call<AclTestOptions>): Promise<number> {
  const { io, args, options } = call
  const [name = '', word = ''] = args
  const operation = operationOf(word)
  const [resource, ...others] = resourcesOf(options)
  if (resource === undefined || others.length > 0 || operation === 'ALL') {
    throw new UsageError(
      'specify exactly one operation and one resource: --topic, --group, --transactional-id, --subject or --cluster'
    )
  }
  const principal = principalOf(name)
  const known = await withCluster(call, whatIsKnown)
  const rules = new RuleSet()
  for (const rule of known.rules) rules.add(rule)
  const { allowsUnruled, superUsers } = known
  const authorizer = new Authorizer({ rules, superUsers: new Set(superUsers), allowsUnruled })
  const decision = authorizer.decide({ principal, host: options.host ?? ANYWHERE }, operation, resource)
  if (options.json) printJson(io.stdout, { ...decision, principal, operation, ...resource })
  else {
    io.stdout.line(printable(verdictText({ principal, operation, resource, decision })))
    if (superUsers === null) io.stderr.line('the broker does not report super.users; super users bypass all ACLs')
  }
  return decision.isAllowed ? ExitCode.ok : ExitCode.failure
}

async function whatIsKnown(cluster: ClusterClient): Promise<Known> {
  const rules = await allRules(cluster)
  const { controllerId } = await cluster.metadata([])
  const settings = await describeConfigs(cluster, { type: ResourceType.broker, name: String(controllerId) })
  const valueOf = (name: string): string | null | undefined => settings.find(each => each.name === name)?.value
  const superUsers = valueOf('super.users')
  return {
    rules,
    superUsers: superUsers === null ? null : (superUsers ?? '').split(';').map(each => each.trim()),
    allowsUnruled: valueOf('allow.everyone.if.no.acl.found') === 'true'
  }
}
