// Serializes the key and value of a record that is produced from the console.
import { schemaIdPrefix } from '@streambus/schema-registry/schema-id'
import type { SchemaFacts } from '../schemas.ts'
import type { ProduceBody, UsedSchema } from './record-json.ts'

const PREFIX_BYTES = schemaIdPrefix(0).length

export interface SerializerSources {
  /** Reads the schema registry's contents. Resolves to null if there are no schemas. */
  readonly catalogue: () => Promise<SchemaFacts | null>
  /** Why the caller's ACLs deny reading the subject; null if they allow it. Default: there are no ACLs. */
  readonly subjectDenial?: (subject: string) => string | null
  /** False if the subject is known not to exist. Unlike `catalogue`, it ignores the caller's ACLs. */
  readonly hasSubject?: (subject: string) => Promise<boolean>
}

type Serialized =
  | { readonly bytes: Buffer | null; readonly schema?: UsedSchema }
  | { readonly status: number; readonly problem: string }

/**
 * Returns plain text only if the caller chose no schema, or the topic is known to have no subject. One plain record
 * among serialized ones would make the deserializer of every consumer fail.
 */
export async function serializeField(
  sources: SerializerSources,
  body: ProduceBody,
  field: 'key' | 'value'
): Promise<Serialized> {
  const text = body[field]
  const given = body[`${field}Schema`]
  const choice = given === undefined ? {} : given
  if (text === null) return { bytes: null }
  // Text that begins with the wire format's magic byte is not JSON: the caller has serialized it already.
  const isSerialized = choice?.subject === undefined && text.startsWith('\0')
  if (isSerialized && choice !== null && Buffer.byteLength(text.slice(0, PREFIX_BYTES)) > PREFIX_BYTES)
    return { status: 400, problem: `UTF-8 would change the schema id of the serialized ${field}. Send it as JSON.` }
  if (choice === null || isSerialized) return { bytes: Buffer.from(text) }
  const { subject = `${body.topic}-${field}` } = choice
  const registry = await sources.catalogue()
  const remedy = `To write the ${field} as plain text, set its schema to "None".`
  const needsSubject = choice.subject !== undefined || (await sources.hasSubject?.(subject))
  const denial = needsSubject && sources.subjectDenial?.(subject)
  if (denial) return { status: 403, problem: `${denial} ${remedy}` }
  if (registry?.problem !== undefined)
    return {
      status: 409,
      problem: `The schema registry cannot be read: ${registry.problem.replace(/\.$/, '')}. ${remedy}`
    }
  const latest = registry?.versions(subject).at(-1)
  if (latest === undefined && choice.subject === undefined) return { bytes: Buffer.from(text) }
  if (latest === undefined) return { status: 404, problem: `The subject ${subject} does not exist.` }
  if (registry?.encode === undefined) return { status: 409, problem: `The registry has no serializer. ${remedy}` }
  const { id, version, schemaType } = latest
  if (choice.message !== undefined && schemaType !== 'PROTOBUF')
    return { status: 400, problem: `A message type applies only to Protobuf, but ${subject} is ${schemaType}.` }
  try {
    const { payload, ...notes } = await registry.encode(latest, text, choice.message)
    return { bytes: Buffer.concat([schemaIdPrefix(id), payload]), schema: { ...choice, subject, version, ...notes } }
  } catch (error) {
    const reason = (error as Error).message
    return {
      status: 400,
      problem: `The ${field} cannot be serialized with version ${version} of ${subject}: ${reason}`
    }
  }
}
