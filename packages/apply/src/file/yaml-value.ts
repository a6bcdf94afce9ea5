// Reads typed values from a YAML document and records each error with its line and column.
import { decodeText } from '@streambus/base'
import { didYouMean } from '@streambus/broker/config'
import { type Alias, isAlias, isMap, isScalar, isSeq, LineCounter, type Node, parseDocument, visit } from 'yaml'
import { type Problem, SpecError } from '../spec.ts'

const INT32_MAX = 2 ** 31 - 1
/** The maximum number of values read, so that YAML aliases cannot expand without limit. */
const VALUES_MAX = 2_000_000
const MERGE_DEPTH_MAX = 16

interface Source {
  readonly file: string
  readonly aliases: ReadonlyMap<Alias, Node | undefined>
  readonly problems: Problem[]
  readonly position: (offset: number) => string
  valueCount: number
}

/** Every scalar is read as text, so `no`, `007` and `1e3` keep their spelling. Throws SpecError for invalid syntax. */
export function parseYaml(text: string, file: string, problems: Problem[]): YamlValue {
  const lineCounter = new LineCounter()
  const position = (offset: number): string => {
    const { line, col } = lineCounter.linePos(offset)
    return `${file}:${Math.max(line, 1)}:${Math.max(col, 1)}`
  }
  // The library's duplicate check is quadratic, and its pretty errors quote the source, which may hold a secret.
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter } as const
  const document = parseDocument(text, options)
  const [error] = document.errors
  if (error !== undefined) {
    const message =
      error.code === 'MULTIPLE_DOCS' ? 'the file must contain one YAML document' : withoutSource(error.message)
    throw new SpecError([{ at: position(error.pos[0]), message }])
  }
  const anchors = new Map<string, Node>()
  const aliases = new Map<Alias, Node | undefined>()
  visit(document, {
    Node(_key, node) {
      if (node.tag?.startsWith('!')) {
        const message = 'YAML tags are not supported; put text that begins with ! in quotes'
        problems.push({ at: position(node.range?.[0] ?? 0), message })
      }
      if (isAlias(node)) aliases.set(node, anchors.get(node.source))
      else if (node.anchor !== undefined) anchors.set(node.anchor, node)
    }
  })
  return new YamlValue({ file, aliases, problems, position, valueCount: 0 }, document.contents, 'the file', 0)
}

/** Removes the source text, which may hold a secret, from the end of a YAML parser message. */
function withoutSource(message: string): string {
  return message.replace(/: \S.*$/s, '')
}

/** A YAML node with typed accessors. They record errors and return placeholders, so one run reports all errors. */
export class YamlValue {
  readonly #source: Source
  readonly #node: unknown
  readonly #label: string
  readonly #offset: number

  constructor(source: Source, node: unknown, label: string, offset: number) {
    this.#source = source
    this.#node = isAlias(node) ? source.aliases.get(node) : node
    this.#label = label
    this.#offset = offset
    if (isAlias(node) && this.#node === undefined)
      this.fail('this alias has no anchor; put text that begins with * in quotes')
    if (++source.valueCount > VALUES_MAX) {
      throw new SpecError([{ at: this.at, message: `the file expands to more than ${VALUES_MAX} values` }])
    }
  }

  /** The position of the value's key, or of the list item. */
  get at(): string {
    return this.#source.position(this.#offset)
  }

  get isList(): boolean {
    return isSeq(this.#node)
  }

  get isMapping(): boolean {
    return isMap(this.#node)
  }

  /** Whether the value is missing, or is an unquoted `~` or `null`. */
  get isEmpty(): boolean {
    const node = this.#node
    return node == null || (isScalar(node) && node.type === 'PLAIN' && /^(|~|null)$/.test(node.source ?? ''))
  }

  fail(message: string): void {
    this.#source.problems.push({ at: this.at, message })
  }

  text(): string {
    const text = this.#scalarText()
    if (text !== '' && this.isEmpty)
      this.fail(
        `${this.#label} is ${text}, which could mean no value or the text '${text}': remove it, or put it in quotes`
      )
    return text
  }

  #scalarText(): string {
    const node = this.#node
    if (isScalar(node) && (node.type !== 'PLAIN' || node.source !== '')) return node.source ?? ''
    this.fail(`${this.#label} ${this.isEmpty ? 'has no value' : 'must be a single value'}`)
    return ''
  }

  integer(min = 1, max = INT32_MAX): number {
    const text = this.text().trim()
    if (/^\+?\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    this.fail(`${this.#label} is '${text}'; expected an integer from ${min} to ${max}`)
    return min
  }

  boolean(): boolean {
    const text = this.text().trim()
    if (!/^(true|yes|on|false|no|off)$/i.test(text)) this.fail(`${this.#label} is '${text}'; expected true or false`)
    return /^(true|yes|on)$/i.test(text)
  }

  /** Reads one of `words`, ignoring case, hyphens and underscores. */
  oneOf<Word extends string>(words: readonly Word[]): Word {
    const normalize = (word: string): string => word.toLowerCase().replace(/[-_\s]/g, '')
    const text = this.text()
    const match = words.find(word => normalize(word) === normalize(text))
    if (match === undefined) this.fail(`${this.#label} is '${text}'; expected one of ${words.join(', ')}`)
    return match ?? (words[0] as Word)
  }

  items(): YamlValue[] {
    const node = this.#node
    if (isSeq(node)) return node.items.map(item => this.#child(item, `an item of ${this.#label}`, item))
    if (!this.isEmpty) this.fail(`${this.#label} must be a list`)
    return []
  }

  /** A list, or a single value as a list of one. */
  oneOrMore(): YamlValue[] {
    const items = this.isList ? this.items() : [this]
    if (items.length === 0) this.fail(`${this.#label} is empty`)
    return items
  }

  /** A mapping with any keys. Supports the merge key `<<`. */
  entries(depth = 0): Map<string, YamlValue> {
    const node = this.#node
    const valuesByKey = new Map<string, YamlValue>()
    const mergedEntries: [string, YamlValue][] = []
    if (!isMap(node) && !this.isEmpty) this.fail(`${this.#label} must be a mapping`)
    for (const { key, value } of isMap(node) ? node.items : []) {
      const name = this.#child(key, 'a key', key).#scalarText()
      const child = this.#child(value, name, key)
      if (isScalar(key) && key.type === 'PLAIN' && name === '<<') {
        if (depth === MERGE_DEPTH_MAX) throw new SpecError([{ at: child.at, message: 'merge keys nest too deeply' }])
        for (const part of child.oneOrMore()) for (const entry of part.entries(depth + 1)) mergedEntries.push(entry)
      } else if (valuesByKey.has(name)) child.fail(`${name} appears twice; it is also at ${valuesByKey.get(name)?.at}`)
      else valuesByKey.set(name, child)
    }
    for (const [name, child] of mergedEntries) if (!valuesByKey.has(name)) valuesByKey.set(name, child)
    return valuesByKey
  }

  /** A mapping with fixed keys. */
  fields<Key extends string>(keys: readonly Key[]): Partial<Record<Key, YamlValue>> {
    const fields: Partial<Record<Key, YamlValue>> = {}
    for (const [name, value] of this.entries()) {
      if (keys.includes(name as Key)) fields[name as Key] = value
      else value.fail(`unknown key ${name}${didYouMean(name, keys) || `; expected one of ${keys.join(', ')}`}`)
    }
    return fields
  }

  #child(node: unknown, label: string, positionNode: unknown): YamlValue {
    return new YamlValue(this.#source, node, label, (positionNode as Node | null)?.range?.[0] ?? this.#offset)
  }
}

export interface Inputs {
  readonly env: Readonly<Record<string, string | undefined>>
  /** A relative path is resolved against the directory of the resource file. */
  readFile(path: string): Uint8Array
}

/** The text of the file that `path` names; undefined after an error. */
export function referencedText(path: YamlValue, inputs: Inputs, isSecret = false): string | undefined {
  try {
    return decodeText(inputs.readFile(path.text()))
  } catch (error) {
    const { name, message } = error as Error
    // A decoding error quotes the text, so its message is replaced for a secret.
    path.fail(`cannot read ${path.text()}: ${isSecret && name === 'TextError' ? 'it is not UTF-8 text' : message}`)
    return undefined
  }
}
