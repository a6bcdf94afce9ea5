// `streambus quota remove`: removes all quotas of a user, a client id, or the pair.
import { alterQuotas, describeQuotas, entityKey, viaAnyBroker, viaController } from '@streambus/admin'
import { check } from '@streambus/client'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { type EntityOptions, entityOf, entityText } from '../options/quota.ts'
import { printJson } from '../output/table.ts'

export async function quotaRemove(call: Call<EntityOptions>): Promise<number> {
  const { io, options } = call
  const entity = entityOf(options)
  return withController(call, async cluster => {
    const quotas = await describeQuotas(viaAnyBroker(cluster))
    const found = quotas.find(each => entityKey(each.entity) === entityKey(entity))
    if (found === undefined) {
      io.stderr.line(`${entityText(entity)} has no quota`)
      return ExitCode.failure
    }
    const ops = found.values.map(({ key, value }) => ({ key, value, remove: true }))
    const entries = await alterQuotas(viaController(cluster), [{ entity, ops }], false)
    for (const entry of entries) check(`quota of ${entityText(entity)}`, entry)
    if (options.json) printJson(io.stdout, found)
    else io.stdout.line(`quota of ${entityText(entity)} removed`)
    return ExitCode.ok
  })
}
