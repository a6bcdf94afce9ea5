// Parses a .proto file: proto2, proto3 and editions. No pure JavaScript parser keeps public imports and the
// difference between `SPEED` and `"SPEED"`, which are needed to print the file again.
import { SchemaInvalid } from '../parsed-schema.ts'
import {
  FIELD_NUMBER_MAX,
  type Label,
  linkEntries,
  type NumberRange,
  type OptionValue,
  type ProtoEnum,
  type ProtoExtend,
  type ProtoExtensions,
  type ProtoField,
  type ProtoFile,
  type ProtoImport,
  type ProtoMessage,
  type ProtoMethod,
  type ProtoOneOf,
  type ProtoOption,
  type ProtoReserved,
  type ProtoService
} from './model.ts'
import { Tokens } from './tokens.ts'

const DEPTH_MAX = 64
const LABELS: readonly string[] = ['optional', 'required', 'repeated']

/** Throws SchemaInvalid. */
export function parseProto(text: string): ProtoFile {
  return new Parser(text).file()
}

class Parser {
  readonly #tokens: Tokens
  #depth = 0

  constructor(text: string) {
    this.#tokens = new Tokens(text)
  }

  file(): ProtoFile {
    const tokens = this.#tokens
    const file = {
      syntax: null as string | null,
      package: '',
      imports: [] as ProtoImport[],
      options: [] as ProtoOption[],
      messages: [] as ProtoMessage[],
      enums: [] as ProtoEnum[],
      extends: [] as ProtoExtend[],
      services: [] as ProtoService[]
    }
    while (tokens.next.kind !== 'end') {
      if (tokens.skip(';')) continue
      if (tokens.skip('syntax') || tokens.skip('edition')) {
        tokens.expect('=')
        file.syntax = tokens.string('a version')
        tokens.expect(';')
      } else if (tokens.skip('package')) {
        file.package = tokens.name('the name of a package')
        tokens.expect(';')
      } else if (tokens.skip('import')) {
        const kind = tokens.skip('public') ? 'public' : tokens.skip('weak') ? 'weak' : ''
        file.imports.push({ path: tokens.string('a file'), kind })
        tokens.expect(';')
      } else if (tokens.skip('option')) file.options.push(this.#optionStatement())
      else if (tokens.skip('message')) file.messages.push(this.#message())
      else if (tokens.skip('enum')) file.enums.push(this.#enum())
      else if (tokens.skip('extend')) file.extends.push(this.#extend())
      else if (tokens.skip('service')) file.services.push(this.#service())
      else tokens.fail('expected a message, an enum or another definition')
    }
    return file
  }

  #message(name = this.#tokens.name('the name of a message')): ProtoMessage {
    const tokens = this.#tokens
    const message = {
      name,
      reserved: [] as ProtoReserved[],
      options: [] as ProtoOption[],
      fields: [] as ProtoField[],
      oneOfs: [] as ProtoOneOf[],
      extensions: [] as ProtoExtensions[],
      extends: [] as ProtoExtend[],
      messages: [] as ProtoMessage[],
      enums: [] as ProtoEnum[]
    }
    this.#block(() => {
      if (tokens.skip('message')) message.messages.push(this.#message())
      else if (tokens.skip('enum')) message.enums.push(this.#enum())
      else if (tokens.skip('option')) message.options.push(this.#optionStatement())
      else if (tokens.skip('reserved')) message.reserved.push(this.#reserved())
      else if (tokens.skip('extensions')) message.extensions.push(this.#extensions())
      else if (tokens.skip('extend')) message.extends.push(this.#extend())
      else if (tokens.skip('oneof')) message.oneOfs.push(this.#oneOf())
      else message.fields.push(this.#field())
    })
    return linkEntries(message)
  }

  #oneOf(): ProtoOneOf {
    const tokens = this.#tokens
    const oneOf = { name: tokens.name('the name of a oneof'), fields: [] as ProtoField[], options: [] as ProtoOption[] }
    this.#block(() => {
      if (tokens.skip('option')) oneOf.options.push(this.#optionStatement())
      else oneOf.fields.push(this.#field())
    })
    return oneOf
  }

  #field(): ProtoField {
    const tokens = this.#tokens
    const label = LABELS.includes(tokens.next.text) ? (tokens.consume().text as Label) : ''
    if (tokens.skip('group')) return this.#group(label)
    const leadingDot = tokens.skip('.') ? '.' : ''
    const word = tokens.name('the type of a field')
    const map = word === 'map' && tokens.skip('<') ? this.#mapTypes() : null
    const type = map === null ? `${leadingDot}${word}` : `map<${map.key}, ${map.value}>`
    const name = tokens.name('the name of a field')
    tokens.expect('=')
    const number = this.#fieldNumber()
    const options = this.#inlineOptions()
    tokens.expect(';')
    return { name, number, label, type, map, group: null, options }
  }

  #group(label: Label): ProtoField {
    const tokens = this.#tokens
    const type = tokens.name('the name of a group')
    tokens.expect('=')
    const number = this.#fieldNumber()
    const options = this.#inlineOptions()
    const group = this.#message(type)
    return { name: type.toLowerCase(), number, label, type, map: null, group, options }
  }

  #mapTypes(): { key: string; value: string } {
    const key = this.#tokens.name('the type of the keys')
    this.#tokens.expect(',')
    const value = this.#typeName('the type of the values')
    this.#tokens.expect('>')
    return { key, value }
  }

  #typeName(description: string): string {
    return `${this.#tokens.skip('.') ? '.' : ''}${this.#tokens.name(description)}`
  }

  #fieldNumber(): number {
    const number = this.#tokens.integer('a field number')
    if (number >= 1 && number <= FIELD_NUMBER_MAX) return number
    throw new SchemaInvalid(
      `line ${this.#tokens.next.line}: a field number must be from 1 to ${FIELD_NUMBER_MAX}, not ${number}`
    )
  }

  #reserved(): ProtoReserved {
    const values: (string | NumberRange)[] = []
    do {
      const { kind } = this.#tokens.next
      if (kind === 'text') values.push(this.#tokens.string('a name'))
      else if (kind === 'name') values.push(this.#tokens.name('a name'))
      else values.push(this.#range())
    } while (this.#tokens.skip(','))
    this.#tokens.expect(';')
    return { values }
  }

  #extensions(): ProtoExtensions {
    const ranges: NumberRange[] = []
    do ranges.push(this.#range())
    while (this.#tokens.skip(','))
    const options = this.#inlineOptions()
    this.#tokens.expect(';')
    return { ranges, options }
  }

  #range(): NumberRange {
    const first = this.#tokens.integer('a number')
    if (!this.#tokens.skip('to')) return [first, first]
    return [first, this.#tokens.skip('max') ? FIELD_NUMBER_MAX : this.#tokens.integer('a number')]
  }

  #extend(): ProtoExtend {
    const extendee = this.#typeName('the message to extend')
    const fields: ProtoField[] = []
    this.#block(() => void fields.push(this.#field()))
    return { extendee, fields }
  }

  #enum(): ProtoEnum {
    const tokens = this.#tokens
    const name = tokens.name('the name of an enum')
    const options: ProtoOption[] = []
    const reserved: ProtoReserved[] = []
    const values: { name: string; number: number; options: readonly ProtoOption[] }[] = []
    this.#block(() => {
      if (tokens.skip('option')) return void options.push(this.#optionStatement())
      if (tokens.skip('reserved')) return void reserved.push(this.#reserved())
      const value = tokens.name('the name of a value')
      tokens.expect('=')
      values.push({ name: value, number: tokens.integer('its number'), options: this.#inlineOptions() })
      tokens.expect(';')
    })
    return { name, reserved, options, values }
  }

  #service(): ProtoService {
    const tokens = this.#tokens
    const service = {
      name: tokens.name('the name of a service'),
      options: [] as ProtoOption[],
      methods: [] as ProtoMethod[]
    }
    this.#block(() => {
      if (tokens.skip('option')) return void service.options.push(this.#optionStatement())
      tokens.expect('rpc')
      const name = tokens.name('the name of a method')
      const input = this.#parameter()
      tokens.expect('returns')
      const output = this.#parameter()
      const options: ProtoOption[] = []
      if (tokens.next.text === '{') {
        this.#block(() => {
          tokens.expect('option')
          options.push(this.#optionStatement())
        })
        tokens.skip(';')
      } else tokens.expect(';')
      service.methods.push({ name, input, output, options })
    })
    return service
  }

  #parameter(): string {
    this.#tokens.expect('(')
    const isStream = this.#tokens.skip('stream')
    const type = this.#typeName('the type of a message')
    this.#tokens.expect(')')
    return isStream ? `stream ${type}` : type
  }

  /** Parses an option statement after the `option` keyword. */
  #optionStatement(): ProtoOption {
    const option = this.#option()
    this.#tokens.expect(';')
    return option
  }

  #inlineOptions(): ProtoOption[] {
    const options: ProtoOption[] = []
    if (!this.#tokens.skip('[')) return options
    do options.push(this.#option())
    while (this.#tokens.skip(','))
    this.#tokens.expect(']')
    return options
  }

  #option(): ProtoOption {
    const tokens = this.#tokens
    let name = ''
    while (tokens.next.text !== '=') {
      if (tokens.skip('(')) {
        name += `(${this.#typeName('the name of an option')})`
        tokens.expect(')')
      } else if (tokens.skip('.')) name += '.'
      else name += tokens.name('the name of an option')
    }
    tokens.expect('=')
    return { name, value: this.#value() }
  }

  #value(): OptionValue {
    const tokens = this.#tokens
    if (tokens.next.kind === 'text') return { kind: 'text', text: tokens.string('a text') }
    if (tokens.next.text === '{' || tokens.next.text === '<') return this.#messageValue()
    if (tokens.skip('[')) {
      const items: OptionValue[] = []
      while (!tokens.skip(']')) {
        items.push(this.#withDepthLimit(() => this.#value()))
        if (tokens.next.text !== ']') tokens.expect(',')
      }
      return { kind: 'list', items }
    }
    const sign = tokens.skip('-') ? '-' : tokens.skip('+') ? '' : ''
    if (tokens.next.kind !== 'name' && tokens.next.kind !== 'number') tokens.fail('expected a value')
    return { kind: 'word', word: `${sign}${tokens.consume().text}` }
  }

  /** Parses a message literal in the Protobuf text format: `{ doc: "x", tags: ["a"] inner { } }`. */
  #messageValue(): OptionValue {
    const tokens = this.#tokens
    const end = tokens.consume().text === '<' ? '>' : '}'
    const entries: [string, OptionValue][] = []
    while (!tokens.skip(end)) {
      let name: string
      if (tokens.skip('[')) {
        name = `[${tokens.name('the name of an extension')}`
        while (tokens.skip('/')) name += `/${tokens.name('a name')}`
        name += ']'
        tokens.expect(']')
      } else name = tokens.name('the name of a field')
      tokens.skip(':')
      entries.push([name, this.#withDepthLimit(() => this.#value())])
      if (!tokens.skip(',')) tokens.skip(';')
    }
    return { kind: 'message', entries }
  }

  #block(statement: () => void): void {
    this.#tokens.expect('{')
    this.#withDepthLimit(() => {
      while (!this.#tokens.skip('}')) {
        if (!this.#tokens.skip(';')) statement()
      }
    })
  }

  #withDepthLimit<T>(run: () => T): T {
    if (++this.#depth > DEPTH_MAX) this.#tokens.fail(`nested more than ${DEPTH_MAX} levels deep`)
    const result = run()
    this.#depth--
    return result
  }
}
