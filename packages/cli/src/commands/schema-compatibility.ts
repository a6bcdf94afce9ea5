// `streambus schema compatibility`: shows, sets or resets the compatibility level of a subject or of the registry.
import { registryPath } from '@streambus/admin'
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { SchemaRegistry } from '../schema/registry.ts'
import { UsageError } from '../usage-error.ts'

interface Options extends AdminOption {
  readonly set?: string
  readonly reset?: boolean
}

/** Prints the level that is in effect afterwards. */
export async function schemaCompatibility(call: Call<Options>): Promise<number> {
  const { io, args, options } = call
  const [subject = null] = args
  // An unset shell variable must not change the default of all subjects.
  if (subject === '') throw new UsageError("the subject is empty; leave it out for the registry's default")
  const registry = await SchemaRegistry.of(call)
  const path = registryPath('config', subject ?? '')
  if (options.set !== undefined) await registry.request(path, { compatibility: options.set.toUpperCase() }, 'PUT')
  if (options.reset) await registry.request(path, undefined, 'DELETE')
  const { compatibilityLevel: level } = await registry.request<{ compatibilityLevel: string }>(
    `${path}?defaultToGlobal=true`
  )
  if (options.json) printJson(io.stdout, { subject, level })
  else io.stdout.line(level)
  return ExitCode.ok
}
