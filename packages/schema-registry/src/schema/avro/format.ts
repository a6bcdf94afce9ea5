// The registry's Avro format.
import {
  type ParsedSchema,
  parseSchemaJson,
  type ReferencedTexts,
  type SchemaFormat,
  SchemaInvalid
} from '../parsed-schema.ts'
import { PayloadReader } from '../payload-reader.ts'
import { compareAvro } from './compare.ts'
import { avroJson } from './json-of.ts'
import { parseAvro } from './parse.ts'
import { checkAvro } from './payload.ts'
import { printAvro } from './print.ts'
import type { AvroNamed, AvroType } from './types.ts'

export const avroFormat: SchemaFormat = {
  type: 'AVRO',
  parse: (text, references, isNew) => new ParsedAvro(text, references, isNew)
}

export class ParsedAvro implements ParsedSchema {
  readonly type = 'AVRO'
  readonly canonical: string
  readonly root: AvroType
  /** Types that the references define. */
  readonly #referencedTypeNames: readonly string[]

  constructor(text: string, references: ReferencedTexts, isNew: boolean) {
    const names = new Map<string, AvroNamed>()
    for (const [name, referencedText] of references) {
      try {
        parseAvro(parseSchemaJson(referencedText), { names, isStrict: false })
      } catch (error) {
        if (error instanceof SchemaInvalid) throw new SchemaInvalid(`reference ${name}: ${error.message}`)
        throw error
      }
    }
    this.#referencedTypeNames = [...names.keys()]
    this.root = parseAvro(parseSchemaJson(text), { names, isStrict: isNew })
    this.canonical = printAvro(this.root, { referencedNames: this.#referencedTypeNames, isNormalized: false })
  }

  normalized(): string {
    return printAvro(this.root, { referencedNames: this.#referencedTypeNames, isNormalized: true })
  }

  formatted(format: string): string {
    return format === 'resolved' ? printAvro(this.root, { referencedNames: [], isNormalized: false }) : this.canonical
  }

  incompatibilities(writer: ParsedSchema): ReturnType<typeof compareAvro> {
    return writer instanceof ParsedAvro ? compareAvro(this.root, writer.root) : []
  }

  checkPayload(bytes: Uint8Array): void {
    checkAvro(this.root, new PayloadReader(bytes))
  }

  jsonOf(bytes: Uint8Array): string {
    return avroJson(this.root, bytes, 'plain')
  }
}
