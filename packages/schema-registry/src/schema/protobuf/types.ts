// Name resolution for the messages and enums that a schema can use.

import { SchemaInvalid } from '../parsed-schema.ts'
import {
  innerMessages,
  type ProtoEnum,
  type ProtoExtend,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  SCALARS
} from './model.ts'
import { isOpaqueFile, wellKnownFile } from './well-known.ts'

export type ProtoType = {
  readonly fullName: string
  readonly package: string
  /** Identifies the imported file that defines the type; empty if the schema itself defines it. */
  readonly origin: string
} & ({ readonly kind: 'message'; readonly message: ProtoMessage } | { readonly kind: 'enum'; readonly enum: ProtoEnum })

export interface ProtoExtension {
  readonly field: ProtoField
  /** The package or message that declares the extension. */
  readonly scope: string
}

export class ProtoTypes {
  readonly file: ProtoFile
  readonly files: SchemaFiles
  readonly #types = new Map<string, ProtoType>()
  readonly #extensions: (ProtoExtension & { readonly extendee: string })[] = []
  #extensionsByExtendee: ReadonlyMap<string | undefined, readonly ProtoExtension[]> | null = null

  constructor(file: ProtoFile, references: ProtoReferences) {
    this.file = file
    this.files = new SchemaFiles(file, references)
    for (const { file: importedFile, text } of this.files.imported.values()) this.#addFile(importedFile, text)
    this.#addFile(file, '')
  }

  /** Resolves a type name used in the message `scope` (a full name). Undefined for scalars and unknown names. */
  find(name: string, scope: string): ProtoType | undefined {
    if (SCALARS.includes(name)) return undefined
    if (name.startsWith('.')) return this.#types.get(name.slice(1))
    const scopeParts = scope === '' ? [] : scope.split('.')
    for (; scopeParts.length > 0; scopeParts.pop()) {
      const type = this.#types.get(`${scopeParts.join('.')}.${name}`)
      if (type !== undefined) return type
    }
    return this.#types.get(name)
  }

  /** The full name with a leading dot. Scalars and unknown names are returned unchanged. */
  qualify(name: string, scope: string): string {
    const type = this.find(name, scope)
    return type === undefined ? name : `.${type.fullName}`
  }

  get(fullName: string): ProtoType | undefined {
    return this.#types.get(fullName)
  }

  /** The extensions of a message that the file and its imports declare. */
  extensionsOf(fullName: string): readonly ProtoExtension[] {
    this.#extensionsByExtendee ??= Map.groupBy(
      this.#extensions,
      ({ extendee, scope }) => this.find(extendee, scope)?.fullName
    )
    return this.#extensionsByExtendee.get(fullName) ?? []
  }

  #addExtends(blocks: readonly ProtoExtend[], scope: string): void {
    for (const { extendee, fields } of blocks)
      for (const field of fields) this.#extensions.push({ extendee, field, scope })
  }

  #addFile(file: ProtoFile, origin: string): void {
    const fileInfo = { package: file.package, origin }
    this.#addExtends(file.extends, file.package)
    for (const message of file.messages) this.#addMessage(message, file.package, fileInfo)
    for (const item of file.enums)
      this.#add({ ...fileInfo, kind: 'enum', enum: item, fullName: qualifiedName(file.package, item.name) })
  }

  #addMessage(message: ProtoMessage, scope: string, fileInfo: Pick<ProtoType, 'package' | 'origin'>): void {
    const fullName = qualifiedName(scope, message.name)
    this.#add({ ...fileInfo, kind: 'message', message, fullName })
    this.#addExtends(message.extends, fullName)
    for (const nestedMessage of innerMessages(message)) this.#addMessage(nestedMessage, fullName, fileInfo)
    for (const item of message.enums)
      this.#add({ ...fileInfo, kind: 'enum', enum: item, fullName: qualifiedName(fullName, item.name) })
  }

  #add(type: ProtoType): void {
    this.#types.set(type.fullName, type)
  }
}

export function qualifiedName(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}

export interface ProtoReference {
  readonly file: ProtoFile
  /** Identifies the file: its registered text, or the path of a built-in file. */
  readonly text: string
}

/** The referenced files, by import path. */
export type ProtoReferences = ReadonlyMap<string, ProtoReference>

/** The files that a schema imports, directly or indirectly. */
class SchemaFiles {
  readonly imported = new Map<string, ProtoReference>()
  /** Imports whose definitions are not available. */
  readonly unresolvedImports = new Set<string>()

  constructor(file: ProtoFile, references: ProtoReferences) {
    this.#addImports(file, references)
  }

  #addImports({ imports }: ProtoFile, references: ProtoReferences): void {
    for (const { path, kind } of imports) {
      if (this.imported.has(path) || this.unresolvedImports.has(path)) continue
      const reference = references.get(path) ?? wellKnownReference(path)
      if (reference !== undefined) {
        this.imported.set(path, reference)
        this.#addImports(reference.file, references)
      } else if (isOpaqueFile(path) || kind === 'weak') this.unresolvedImports.add(path)
      else throw new SchemaInvalid(`import "${path}": register that file and list it in "references"`)
    }
  }
}

function wellKnownReference(path: string): ProtoReference | undefined {
  const file = wellKnownFile(path)
  return file === undefined ? undefined : { file, text: path }
}
