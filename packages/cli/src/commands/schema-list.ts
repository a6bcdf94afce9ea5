// `streambus schema list`: subjects with their newest version.
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'
import { type RegisteredSchema, SchemaRegistry } from '../schema/registry.ts'

export async function schemaList(call: Call<AdminOption>): Promise<number> {
  const { io, options } = call
  const registry = await SchemaRegistry.of(call)
  const schemas = await registry.request<readonly RegisteredSchema[]>('/schemas?latestOnly=true')
  const rows = schemas.map(({ subject, version, id, schemaType: type = 'AVRO' }) => ({ subject, type, version, id }))
  if (options.json) printJson(io.stdout, rows)
  else {
    printTable(
      io.stdout,
      [
        { title: 'SUBJECT', value: row => row.subject },
        { title: 'TYPE', value: row => row.type },
        { title: 'VERSION', value: row => row.version, align: 'right' },
        { title: 'ID', value: row => row.id, align: 'right' }
      ],
      rows
    )
  }
  return ExitCode.ok
}
