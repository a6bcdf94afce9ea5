// `streambus acl test`: reports whether a principal is authorized, and which ACL decides.
import { readAuthorizer } from '@streambus/admin'
import { principalOf, UNLISTED_HOST, verdictText } from '@streambus/admin/acl'
import { printable } from '@streambus/admin/format'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { operationOf, type ResourceOptions, resourcesOf } from '../options/acl.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface AclTestOptions extends ResourceOptions {
  readonly host?: string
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
  const { authorizer, hidesSuperUsers } = await withCluster(call, readAuthorizer)
  const decision = authorizer.decide({ principal, host: options.host ?? UNLISTED_HOST }, operation, resource)
  if (options.json) printJson(io.stdout, { ...decision, principal, operation, ...resource })
  else {
    io.stdout.line(printable(verdictText({ principal, operation, resource, decision })))
    if (hidesSuperUsers) io.stderr.line('the broker does not report super.users; super users bypass all ACLs')
  }
  return decision.isAllowed ? ExitCode.ok : ExitCode.failure
}
