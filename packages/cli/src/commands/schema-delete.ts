// `streambus schema delete`: soft-deletes a subject, or one of its versions.
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { SchemaRegistry } from '../schema/registry.ts'
import { UsageError } from '../usage-error.ts'

export async function schemaDelete(call: Call<AdminOption & { readonly number?: number }>): Promise<number> {
  const { io, args, options } = call
  const [subject = ''] = args
  if (subject === '') throw new UsageError('the subject is empty')
  const registry = await SchemaRegistry.of(call)
  const version = options.number === undefined ? '' : `/versions/${options.number}`
  const path = `/subjects/${encodeURIComponent(subject)}${version}`
  const versions = [await registry.request<number | number[]>(path, undefined, 'DELETE')].flat()
  if (options.json) printJson(io.stdout, { subject, versions })
  else io.stdout.line(`deleted ${versions.length === 1 ? 'version' : 'versions'} ${versions.join(', ')} of ${subject}`)
  return ExitCode.ok
}
