// `streambus quota remove`: removes all quotas of a user, a client id, or the pair.

import { check } from '@streambus/client'
import { alterClientQuotasApi } from '@streambus/protocol'
import { withController } from '../controller.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { allQuotas, type EntityOptions, entityOf, entityText, isSame } from '../quota/quotas.ts'

export async function quotaRemove(call: Call<EntityOptions>): Promise<number> {
  const { io, options } = call
  const entity = entityOf(options)
  return withController(call, async cluster => {
    const found = (await allQuotas(cluster)).find(each => isSame(each.entity, entity))
    if (found === undefined) {
      io.stderr.line(`${entityText(entity)} has no quota`)
      return ExitCode.failure
    }
    const ops = found.values.map(({ key, value }) => ({ key, value, remove: true }))
    const request = { entries: [{ entity, ops }], validateOnly: false }
    const { entries } = await cluster.retry(async () =>
      (await cluster.controller()).send(alterClientQuotasApi, request)
    )
    for (const entry of entries) check(`quota of ${entityText(entity)}`, entry)
    if (options.json) printJson(io.stdout, found)
    else io.stdout.line(`quota of ${entityText(entity)} removed`)
    return ExitCode.ok
  })
}
