// `streambus quota set`: limits what a user or a client id may use.
import { alterQuotas, viaController } from '@streambus/admin'
import { check } from '@streambus/client'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { type EntityOptions, entityOf, entityText } from '../options/quota.ts'
import { settingValue } from '../options/settings.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface QuotaSetOptions extends EntityOptions {
  readonly produce?: string
  readonly fetch?: string
  readonly requests?: string
  readonly changes?: string
}

export async function quotaSet(call: Call<QuotaSetOptions>): Promise<number> {
  const { io, options } = call
  const entity = entityOf(options)
  const ops = opsOf(options)
  const entries = await withController(call, cluster => alterQuotas(viaController(cluster), [{ entity, ops }], false))
  for (const entry of entries) check(`quota of ${entityText(entity)}`, entry)
  if (options.json) printJson(io.stdout, { entity, values: ops.map(({ key, value }) => ({ key, value })) })
  else
    io.stdout.line(`quota of ${entityText(entity)} set: ${ops.map(({ key, value }) => `${key}=${value}`).join(', ')}`)
  return ExitCode.ok
}

function opsOf({ produce, fetch, requests, changes }: QuotaSetOptions) {
  const given: readonly (readonly [key: string, option: string, text: string | undefined])[] = [
    ['producer_byte_rate', '--produce', produce === undefined ? produce : settingValue('bytes', produce)],
    ['consumer_byte_rate', '--fetch', fetch === undefined ? fetch : settingValue('bytes', fetch)],
    ['request_percentage', '--requests', requests?.replace(/\s*%$/, '')],
    ['controller_mutation_rate', '--changes', changes]
  ]
  const ops = given.flatMap(([key, option, text]) => {
    if (text === undefined) return []
    const value = text.trim() === '' ? Number.NaN : Number(text)
    if (Number.isFinite(value) && value > 0) return [{ key, value, remove: false }]
    throw new UsageError(`${option} is '${text}'; expected a number greater than 0`)
  })
  if (ops.length === 0) throw new UsageError('specify a quota: --produce, --fetch, --requests or --changes')
  return ops
}
