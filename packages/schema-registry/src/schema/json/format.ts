// The registry's JSON Schema format.

import { isObject, type Json, parseJsonValue, sortKeys, writeJson } from '../json-text.ts'
import {
  type CompatibilityPolicy,
  type Incompatibility,
  type ParsedSchema,
  parseSchemaJson,
  type ReferencedTexts,
  type SchemaFormat,
  SchemaInvalid
} from '../parsed-schema.ts'
import { PayloadProblem } from '../payload-reader.ts'
import { compareSchemas } from './compare/index.ts'
import { loadRoot } from './load.ts'
import { type Draft, draftOf, META_SCHEMAS } from './meta-schemas.ts'
import type { JsonNode } from './node.ts'
import { checkPatterns } from './pattern.ts'
import { References } from './references.ts'
import { Validator } from './validator.ts'

const UTF8 = new TextDecoder('utf-8', { fatal: true })

export function jsonFormat(): SchemaFormat {
  const metaValidators = new Map<Draft, Validator>()
  const checkAgainstDraft = (json: Json, bytes: number): void => {
    const draft = draftOf(json)
    const validator = metaValidators.get(draft) ?? new Validator(new References(META_SCHEMAS[draft], new Map()))
    metaValidators.set(draft, validator)
    const failure = validator.failureOf(json, bytes)
    if (failure !== null) throw new SchemaInvalid(`${['#', ...failure.path].join('/')} ${failure.reason}`)
  }
  return {
    type: 'JSON',
    parse: (text, references, isNew) => {
      const json = parseSchemaJson(text)
      if (isNew) checkAgainstDraft(json, text.length)
      if (!isObject(json) && typeof json !== 'boolean')
        throw new SchemaInvalid('a JSON Schema must be an object, true or false')
      return new ParsedJsonSchema(json, references, isNew)
    }
  }
}

export class ParsedJsonSchema implements ParsedSchema {
  readonly type = 'JSON'
  readonly json: Json
  readonly #references: References
  readonly #validator: Validator
  #canonical: string | null = null
  #root: JsonNode | null = null

  constructor(json: Json, texts: ReferencedTexts, isNew: boolean) {
    this.json = json
    this.#references = new References(json, new Map([...texts].map(([name, text]) => [name, parseSchemaJson(text)])))
    if (isNew) {
      this.#references.check()
      checkPatterns(this.#references.subschemas)
    }
    this.#validator = new Validator(this.#references)
  }

  get canonical(): string {
    return (this.#canonical ??= writeJson(this.json))
  }

  get root(): JsonNode {
    return (this.#root ??= loadRoot(this.#references))
  }

  normalized(): string {
    return writeJson(sortKeys(this.json))
  }

  formatted(): string {
    return this.canonical
  }

  incompatibilities(writer: ParsedSchema, policy: CompatibilityPolicy): readonly Incompatibility[] {
    if (!(writer instanceof ParsedJsonSchema)) return []
    return compareSchemas({ writer: writer.root, reader: this.root }, policy)
  }

  checkPayload(bytes: Uint8Array, isOnEventLoop = false): void {
    const failure = this.#validator.failureOf(payloadOf(bytes), bytes.length, isOnEventLoop)
    if (failure !== null) throw new PayloadProblem(failure.path, failure.reason)
  }
}

function payloadOf(bytes: Uint8Array): Json {
  try {
    return parseJsonValue(UTF8.decode(bytes))
  } catch (error) {
    throw new PayloadProblem([], `not JSON: ${(error as Error).message}`)
  }
}
