// `streambus schema types`: TypeScript types of a topic's records.
import { typeScriptOf } from '@streambus/schema-registry/typescript'
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { SchemaRegistry } from '../schema/registry.ts'

export async function schemaTypes(call: Call<AdminOption & { readonly key?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const topic = args[0] as string
  const registry = await SchemaRegistry.of(call)
  const latestVersion = await registry.version(`${topic}-${options.key ? 'key' : 'value'}`, 'latest')
  const { subject, version, schemaType = 'AVRO', schema } = latestVersion
  const references = await registry.referenced(latestVersion)
  const types = typeScriptOf({ schemaType, schema, references }, `${topic}${options.key ? ' key' : ''}`)
  if (types === null) {
    throw new Error(
      `${subject} is a Protobuf schema; export it and generate types with protoc: streambus schema show ${subject} > ${topic}.proto`
    )
  }
  if (options.json) printJson(io.stdout, { subject, version, types })
  else io.stdout.write(`// Version ${version} of ${subject}. Written by \`streambus schema types\`.\n\n${types}`)
  return ExitCode.ok
}
