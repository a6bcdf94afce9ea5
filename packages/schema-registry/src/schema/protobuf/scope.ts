// A Protobuf file or message as the compatibility rules see it: fields by number, with their types resolved.
import { allFields, innerMessages, isMapEntry, type Label, type ProtoMessage } from './model.ts'
import { type ProtoType, type ProtoTypes, qualifiedName } from './types.ts'

export interface Field {
  readonly name: string
  readonly number: number
  readonly oneOf: string | null
  readonly value: Value
}

/** The type of a field, a map key or a map value. */
export interface Value {
  readonly label: Label
  /** The type as the schema spells it. */
  readonly type: string
  /** The resolved message or enum. Undefined for scalars, maps and types from an unregistered import. */
  readonly definition: ProtoType | undefined
  readonly isGroup: boolean
  /** The key and the value of a map; otherwise empty. */
  readonly entry: readonly Value[]
}

export class Scope {
  readonly #types: ProtoTypes
  readonly package: string
  readonly fullName: string
  /** The scope's message, or null if the scope is the whole file. */
  readonly message: ProtoMessage | null
  /** Caches one Scope per message, because the comparison detects recursive types by object identity. */
  readonly #scopes: Map<ProtoMessage, Scope>

  constructor(
    types: ProtoTypes,
    location: Pick<Scope, 'package' | 'fullName' | 'message'>,
    scopes = new Map<ProtoMessage, Scope>()
  ) {
    this.#types = types
    this.package = location.package
    this.fullName = location.fullName
    this.message = location.message
    this.#scopes = scopes
  }

  static ofFile(types: ProtoTypes): Scope {
    return new Scope(types, { package: types.file.package, fullName: types.file.package, message: null })
  }

  /** The path in error messages, such as `/Order/Line` for `shop.Order.Line`. Empty for the file scope. */
  get path(): string {
    return this.message === null ? '' : `/${localName(this).replaceAll('.', '/')}`
  }

  /** The number of fields and nested messages. */
  get size(): number {
    const { message } = this
    return message === null ? this.#types.file.messages.length : allFields(message).length + message.messages.length
  }

  fields(): ReadonlyMap<number, Field> {
    const fields = (this.message === null ? [] : allFields(this.message)).map(({ field, oneOf }): Field => {
      const { name, number, label, type, map, group } = field
      const entry = map === null ? [] : [this.#value('', map.key, []), this.#value('', map.value, [])]
      return { name, number, oneOf, value: { ...this.#value(label, type, entry), isGroup: group !== null } }
    })
    return new Map(fields.map(field => [field.number, field]))
  }

  /** The messages that are declared directly in this scope. */
  nestedMessages(): { readonly name: string; readonly isMapEntry: boolean; readonly scope: Scope }[] {
    return (this.message === null ? this.#types.file.messages : innerMessages(this.message)).map(message => ({
      name: message.name,
      isMapEntry: isMapEntry(message),
      scope: this.forMessage({ package: this.package, fullName: qualifiedName(this.fullName, message.name), message })
    }))
  }

  /** The scope of another message of the same schema or its imports. */
  forMessage(location: Pick<Scope, 'package' | 'fullName'> & { readonly message: ProtoMessage }): Scope {
    const scope = this.#scopes.get(location.message) ?? new Scope(this.#types, location, this.#scopes)
    this.#scopes.set(location.message, scope)
    return scope
  }

  #value(label: Label, type: string, entry: readonly Value[]): Value {
    return { label, type, entry, isGroup: false, definition: this.#types.find(type, this.fullName) }
  }
}

/** The full name without the package. */
export function localName({ fullName, package: prefix }: Pick<Scope, 'package' | 'fullName'>): string {
  return prefix === '' ? fullName : fullName.slice(prefix.length + 1)
}
