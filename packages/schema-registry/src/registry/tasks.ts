// Describes expensive schema operations as serializable tasks, which a worker thread runs without the registry state.
import { createHash } from 'node:crypto'
import type { CompatibilityPolicy, ParsedSchema, SchemaSource } from '../schema/parsed-schema.ts'
import { PayloadProblem } from '../schema/payload-reader.ts'
import type { EncodeTask } from './encode-task.ts'
import { parseSource } from './parsed-schemas.ts'

/** The cache is small, because each schema may have megabytes of text. */
const CACHE_ENTRIES_MAX = 8

export interface ComparisonRules {
  readonly isReaderNewer: boolean
  readonly policy: CompatibilityPolicy
}

export interface ComparisonTask extends ComparisonRules {
  readonly kind: 'compare'
  readonly reader: SchemaSource
  readonly writer: SchemaSource
}

export interface PayloadTask {
  readonly kind: 'validate'
  readonly id: number
  readonly source: SchemaSource
  readonly payload: Uint8Array
}

export type SchemaTask = ComparisonTask | PayloadTask | EncodeTask

/** Resolves with the problems that the task finds, or with an `EncodeResult`. Rejects if it could not be run. */
export type RunTask = (task: SchemaTask) => Promise<readonly string[]>

export class SchemaTasks {
  readonly #cache = new Map<string, ParsedSchema>()

  run(task: ComparisonTask | PayloadTask): readonly string[] {
    if (task.kind === 'compare')
      return comparisonProblems(() => [this.#parseCached(task.reader), this.#parseCached(task.writer)], task)
    try {
      this.#parseCached(task.source).checkPayload(task.payload)
      return []
    } catch (error) {
      return [payloadProblemOf(error as Error, task.id)]
    }
  }

  #parseCached(source: SchemaSource): ParsedSchema {
    const text = JSON.stringify([source.schemaType, source.schema, ...source.references])
    const key = createHash('sha256').update(text).digest('base64')
    const schema = this.#cache.get(key) ?? parseSource(source, false)
    this.#cache.delete(key)
    this.#cache.set(key, schema)
    const [oldestKey = ''] = this.#cache.keys()
    if (this.#cache.size > CACHE_ENTRIES_MAX) this.#cache.delete(oldestKey)
    return schema
  }
}

export function payloadProblemOf(error: Error, id: number): string {
  // Any other error comes from the schema itself: an imported schema may be unparsable.
  return error instanceof PayloadProblem ? error.message : `schema ${id} cannot be used: ${error.message}`
}

export function comparisonProblems(
  parse: () => readonly [reader: ParsedSchema, writer: ParsedSchema],
  { isReaderNewer, policy }: ComparisonRules
): string[] {
  const [readerLabel, writerLabel] = isReaderNewer ? (['new', 'old'] as const) : (['old', 'new'] as const)
  try {
    const [reader, writer] = parse()
    if (reader.type !== writer.type) return [`the schema types differ: ${reader.type} and ${writer.type}`]
    return reader
      .incompatibilities(writer, policy)
      .map(({ path, describe }) => `${path}: ${describe(readerLabel, writerLabel)}`)
  } catch (error) {
    // Report the error as a problem, because an imported schema may be unparsable.
    return [(error as Error).message]
  }
}
