// `streambus schema register`: registers a file as the next version of a subject, or checks its compatibility.
import fs from 'node:fs'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { SchemaReference } from '@streambus/admin/changes'
import { decodeText } from '@streambus/base'
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call, Io } from '../io.ts'
import { printIndented, printJson } from '../output/table.ts'
import { SchemaRegistry } from '../schema/registry.ts'
import { UsageError } from '../usage-error.ts'

const TYPES: Readonly<Record<string, string>> = { '.avsc': 'AVRO', '.json': 'JSON', '.proto': 'PROTOBUF' }
const STDIN = '-'

interface Options extends AdminOption {
  readonly dryRun?: boolean
  readonly type?: string
  readonly reference?: readonly string[]
}

export async function schemaRegister(call: Call<Options>): Promise<number> {
  const { io, args, options } = call
  const [subject = '', source = ''] = args
  const file = source === STDIN ? 'standard input' : source
  const schemaType = options.type?.toUpperCase() ?? TYPES[path.extname(source).toLowerCase()]
  if (schemaType === undefined) {
    throw new UsageError(`${file} must have one of the extensions ${Object.keys(TYPES).join(', ')}, or pass --type`)
  }
  const schema = await readText(io, source)
  if (schema.trim() === '') throw new Error(`${file} is empty`)
  const registry = await SchemaRegistry.of(call)
  const references = await Promise.all((options.reference ?? []).map(text => referenceOf(text, registry)))
  const body = { schemaType, schema, references }
  const name = encodeURIComponent(subject)
  if (options.dryRun) {
    const checked = `/compatibility/subjects/${name}/versions?verbose=true`
    const response = await registry.request<{ is_compatible: boolean; messages?: readonly string[] }>(checked, body)
    const { is_compatible: isCompatible, messages = [] } = response
    if (options.json) printJson(io.stdout, { subject, isCompatible, messages })
    else {
      io.stdout.line(`${file} ${isCompatible ? 'can' : 'cannot'} become the next version of ${subject}`)
      for (const message of messages) printIndented(io.stdout, message)
    }
    return isCompatible ? ExitCode.ok : ExitCode.failure
  }
  const { id, version } = await registry.request<{ id: number; version: number }>(`/subjects/${name}/versions`, body)
  if (options.json) printJson(io.stdout, { subject, version, id })
  else io.stdout.line(`${file} is version ${version} of ${subject}, with id ${id}`)
  return ExitCode.ok
}

async function readText({ stdin }: Io, file: string): Promise<string> {
  try {
    return decodeText(file === STDIN ? await buffer(stdin) : fs.readFileSync(file)).replace(/\r\n?/g, '\n')
  } catch (error) {
    throw new UsageError(`${file} cannot be read: ${(error as Error).message}`)
  }
}

/**
 * Parses --reference, such as `common.proto=common:2`. The default version is the latest. A subject may have colons.
 */
export async function referenceOf(text: string, registry: SchemaRegistry): Promise<SchemaReference> {
  const [, name, subject, version] = /^(.+)=(.+?)(?::(\d+))?$/.exec(text) ?? []
  if (name === undefined || subject === undefined) {
    throw new UsageError(`--reference must be NAME=SUBJECT or NAME=SUBJECT:VERSION, not ${text}`)
  }
  // Pin the version, so that later registrations do not change this schema.
  const found = await registry.version(subject, version === undefined ? 'latest' : Number(version))
  return { name, subject, version: found.version }
}
