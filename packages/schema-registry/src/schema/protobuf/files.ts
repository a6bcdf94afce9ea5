// The files that a schema imports, directly and through others.
import { SchemaInvalid } from '../parsed-schema.ts'
import type { ProtoFile } from './model.ts'
import { isOpaqueFile, wellKnownFile } from './well-known.ts'

export interface ProtoReference {
  readonly file: ProtoFile
  /** Identifies the file: its registered text, or the path of a built-in file. */
  readonly text: string
}

/** By the path that is imported. */
export type ProtoReferences = ReadonlyMap<string, ProtoReference>

export class SchemaFiles {
  readonly imported = new Map<string, ProtoReference>()
  /** Imports whose definitions are not available. */
  readonly opaque = new Set<string>()

  constructor(file: ProtoFile, references: ProtoReferences) {
    this.#follow(file, references)
  }

  #follow({ imports }: ProtoFile, references: ProtoReferences): void {
    for (const { path, kind } of imports) {
      if (this.imported.has(path) || this.opaque.has(path)) continue
      const known = references.get(path) ?? wellKnown(path)
      if (known !== undefined) {
        this.imported.set(path, known)
        this.#follow(known.file, references)
      } else if (isOpaqueFile(path) || kind === 'weak') this.opaque.add(path)
      else throw new SchemaInvalid(`import "${path}": register that file and list it in "references"`)
    }
  }
}

function wellKnown(path: string): ProtoReference | undefined {
  const file = wellKnownFile(path)
  return file === undefined ? undefined : { file, text: path }
}
