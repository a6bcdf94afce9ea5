// `streambus schema`: manages the subjects of the schema registry. `schema types` is in schema-types.ts.
import fs from 'node:fs'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { registryPath } from '@streambus/admin'
import type { SchemaReference } from '@streambus/admin/changes'
import { decodeText } from '@streambus/base'
import type { AdminOption } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call, Io } from '../io.ts'
import { printIndented, printJson, printList, printResult } from '../output/table.ts'
import { type RegisteredSchema, SchemaRegistry } from '../schema/registry.ts'
import { UsageError } from '../usage-error.ts'

export async function schemaList(call: Call<AdminOption>): Promise<number> {
  const registry = await SchemaRegistry.of(call)
  const schemas = await registry.request<readonly RegisteredSchema[]>('/schemas?latestOnly=true')
  const rows = schemas.map(({ subject, version, id, schemaType: type = 'AVRO' }) => ({ subject, type, version, id }))
  return printList(call, rows, null, [
    { title: 'SUBJECT', value: row => row.subject },
    { title: 'TYPE', value: row => row.type },
    { title: 'VERSION', value: row => row.version, align: 'right' },
    { title: 'ID', value: row => row.id, align: 'right' }
  ])
}

/** Prints a schema in the form that `schema register` accepts as a file. */
export async function schemaShow(call: Call<AdminOption & { readonly number?: number }>): Promise<number> {
  const { io, args, options } = call
  const registry = await SchemaRegistry.of(call)
  const registeredSchema = await registry.version(args[0] as string, options.number ?? 'latest')
  if (options.json) printJson(io.stdout, { ...registeredSchema, schemaType: registeredSchema.schemaType ?? 'AVRO' })
  else if (registeredSchema.schemaType === 'PROTOBUF') io.stdout.write(registeredSchema.schema)
  else printJson(io.stdout, JSON.parse(registeredSchema.schema))
  return ExitCode.ok
}

const TYPE_BY_EXTENSION: Readonly<Record<string, string>> = { '.avsc': 'AVRO', '.json': 'JSON', '.proto': 'PROTOBUF' }
const STDIN = '-'

interface RegisterOptions extends AdminOption {
  readonly dryRun?: boolean
  readonly type?: string
  readonly reference?: readonly string[]
}

export async function schemaRegister(call: Call<RegisterOptions>): Promise<number> {
  const { io, args, options } = call
  const [subject = '', source = ''] = args
  const file = source === STDIN ? 'standard input' : source
  const schemaType = options.type?.toUpperCase() ?? TYPE_BY_EXTENSION[path.extname(source).toLowerCase()]
  if (schemaType === undefined) {
    throw new UsageError(
      `${file} must have one of the extensions ${Object.keys(TYPE_BY_EXTENSION).join(', ')}, or pass --type`
    )
  }
  const schema = await readText(io, source)
  if (schema.trim() === '') throw new Error(`${file} is empty`)
  const registry = await SchemaRegistry.of(call)
  const references = await Promise.all([...new Set(options.reference)].map(text => referenceOf(text, registry)))
  const duplicate = references.find((each, i) => references.findIndex(other => other.name === each.name) !== i)
  if (duplicate !== undefined) throw new UsageError(`--reference names ${duplicate.name} twice`)
  const body = { schemaType, schema, references }
  const name = encodeURIComponent(subject)
  if (options.dryRun) {
    const checkPath = `/compatibility/subjects/${name}/versions?verbose=true`
    const response = await registry.request<{ is_compatible: boolean; messages?: readonly string[] }>(checkPath, body)
    const { is_compatible: isCompatible, messages = [] } = response
    if (options.json) printJson(io.stdout, { subject, isCompatible, messages })
    else {
      io.stdout.line(`${file} ${isCompatible ? 'can' : 'cannot'} become the next version of ${subject}`)
      for (const message of messages) printIndented(io.stdout, message)
    }
    return isCompatible ? ExitCode.ok : ExitCode.failure
  }
  const { id, version } = await registry.request<{ id: number; version: number }>(`/subjects/${name}/versions`, body)
  return printResult(call, { subject, version, id }, `${file} is version ${version} of ${subject}, with id ${id}`)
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
async function referenceOf(text: string, registry: SchemaRegistry): Promise<SchemaReference> {
  const [, name, subject, version] = /^(.+)=(.+?)(?::(\d+))?$/.exec(text) ?? []
  if (name === undefined || subject === undefined) {
    throw new UsageError(`--reference must be NAME=SUBJECT or NAME=SUBJECT:VERSION, not ${text}`)
  }
  // Resolve the reference to a fixed version number, so that later registrations do not change this schema.
  const referencedSchema = await registry.version(subject, version === undefined ? 'latest' : Number(version))
  return { name, subject, version: referencedSchema.version }
}

interface CompatibilityOptions extends AdminOption {
  readonly set?: string
  readonly reset?: boolean
}

/** Optionally changes the compatibility level, then prints the level in effect. */
export async function schemaCompatibility(call: Call<CompatibilityOptions>): Promise<number> {
  const { args, options } = call
  const [subject = null] = args
  // An empty argument, as from an unset shell variable, must not change the default level of all subjects.
  if (subject === '') throw new UsageError("the subject is empty; leave it out for the registry's default")
  const registry = await SchemaRegistry.of(call)
  const route = registryPath('config', subject ?? '')
  if (options.set !== undefined) await registry.request(route, { compatibility: options.set.toUpperCase() }, 'PUT')
  if (options.reset) await registry.request(route, undefined, 'DELETE')
  const { compatibilityLevel: level } = await registry.request<{ compatibilityLevel: string }>(
    `${route}?defaultToGlobal=true`
  )
  return printResult(call, { subject, level }, level)
}

/** Soft-deletes a subject, or one of its versions. */
export async function schemaDelete(call: Call<AdminOption & { readonly number?: number }>): Promise<number> {
  const { args, options } = call
  const [subject = ''] = args
  if (subject === '') throw new UsageError('the subject is empty')
  const registry = await SchemaRegistry.of(call)
  const version = options.number === undefined ? '' : `/versions/${options.number}`
  const route = `/subjects/${encodeURIComponent(subject)}${version}`
  const versions = [await registry.request<number | number[]>(route, undefined, 'DELETE')].flat()
  const text = `deleted ${versions.length === 1 ? 'version' : 'versions'} ${versions.join(', ')} of ${subject}`
  return printResult(call, { subject, versions }, text)
}
