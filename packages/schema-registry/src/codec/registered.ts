// Resolves the references of a schema that was read from a registry's REST API.
import type { SchemaType } from '../schema/parsed-schema.ts'
import type { WrittenSchema } from './codec.ts'

export interface RegisteredSchema {
  /** Absent in a lookup by id or GUID, which is in the default context. */
  readonly subject?: string
  readonly version: number
  readonly id: number
  readonly schemaType?: SchemaType
  readonly schema: string
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[]
}

/** `get` reads a path of the API, and must also return soft-deleted versions: a reference to one stays readable. */
export async function writtenSchema(
  root: RegisteredSchema,
  get: (path: string) => Promise<RegisteredSchema>
): Promise<WrittenSchema> {
  const texts = new Map<string, string>()
  const resolve = async ({ references = [], subject: parent = '' }: RegisteredSchema): Promise<void> => {
    for (const { name, subject, version } of references) {
      if (texts.has(name)) continue
      // A reference is in the context of its referrer.
      const full = subject.startsWith(':.') ? subject : `${/^:\.[^:]*:/.exec(parent)?.[0] ?? ''}${subject}`
      const schema = await get(`/subjects/${encodeURIComponent(full)}/versions/${version}`)
      await resolve(schema)
      texts.set(name, schema.schema)
    }
  }
  await resolve(root)
  return { schemaType: root.schemaType ?? 'AVRO', schema: root.schema, references: texts }
}
