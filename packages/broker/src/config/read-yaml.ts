// Reads settings from YAML files, with nested or dotted names.
import type * as Yaml from 'yaml'
import type { Alias, Document, LineCounter, Pair, ParsedNode, Scalar, YAMLMap, YAMLSeq } from 'yaml'
import { type Entry, withoutQuotes } from './entries.ts'

/** Limits on nesting and aliases, so that a malicious file cannot exhaust memory. */
const DEPTH_MAX = 20
const ALIASES_MAX = 100

/** Imports the YAML parser on demand, so that a broker without a configuration file never loads it. */
export async function readYaml(path: string, text: string, problems: string[]): Promise<readonly Entry[]> {
  const yaml = await import('yaml')
  const lines = new yaml.LineCounter()
  // Duplicate keys are detected later, so that the error can name both lines.
  const options = { lineCounter: lines, intAsBigInt: true, uniqueKeys: false, prettyErrors: false } as const
  const parsed = yaml.parseAllDocuments(withPlainSpaces(text), options)
  const isEmpty = ({ contents }: Document): boolean =>
    contents === null || (yaml.isScalar(contents) && contents.value === null)
  const documents = Array.isArray(parsed) ? parsed.filter(each => each.errors.length > 0 || !isEmpty(each)) : []
  const errors = documents.flatMap(document => document.errors)
  const tabLineIndex = text.split('\n').findIndex(line => /^ *\t\s*[^\s#]/.test(line))
  if (errors.length > 0 && tabLineIndex >= 0)
    problems.push(`${path} line ${tabLineIndex + 1} begins with a tab: use spaces`)
  else
    for (const { message, pos } of errors)
      problems.push(`${path} line ${lines.linePos(pos[0]).line}: ${withoutSource(message)}`)
  const [first, second] = documents
  if (first === undefined || problems.length > 0) return []
  if (second !== undefined) {
    const { line } = lines.linePos(second.contents?.range?.[0] ?? 0)
    problems.push(`${path} contains two YAML documents, the second from line ${line}: remove the --- between them`)
    return []
  }
  return new Reader(yaml, { path, lines, problems, document: first }).read()
}

/** Removes the source text from the end of a parser message, because that text may be a password. */
function withoutSource(message: string): string {
  return message.replace(/(: | token[: ]|(?<=escape sequence|tag|handle|directive) ).*$/s, '')
}

/** Replaces the Unicode spaces from editors and web pages, which YAML does not treat as whitespace. */
function withPlainSpaces(text: string): string {
  return text
    .replace(/\r\n?/g, '\n')
    .replace(/^[^\S\n]+/gm, indent => indent.replace(/[^\t ]/g, ' '))
    .replace(/^([\w. "'-]+:)[^\S\n]+/gm, (_, key: string) => `${key} `)
}

type YamlNode = ParsedNode | Alias | Scalar | YAMLMap | YAMLSeq | null | undefined

interface YamlSource {
  readonly path: string
  readonly lines: LineCounter
  readonly problems: string[]
  readonly document: Document
}

class Reader {
  readonly #yaml: typeof Yaml
  readonly #source: YamlSource
  readonly #entries: Entry[] = []
  #aliasCount = 0

  constructor(yaml: typeof Yaml, source: YamlSource) {
    this.#yaml = yaml
    this.#source = source
  }

  read(): readonly Entry[] {
    const { document, path, problems } = this.#source
    const root = this.#resolveAlias(document.contents)
    if (this.#yaml.isMap(root)) this.#readMap(root, '', 0)
    else problems.push(`${path}: must contain settings, one "name: value" per line`)
    return this.#entries
  }

  #readMap(map: YAMLMap, prefix: string, depth: number): void {
    for (const pair of map.items as Pair<YamlNode, YamlNode>[]) {
      const key = this.#resolveAlias(pair.key)
      const name = prefix + (this.#textOf(key, 0) ?? '')
      const value = this.#resolveAlias(pair.value)
      const where = this.#locationOf(pair.key)
      // `#resolveAlias` has already reported the error.
      if (value === undefined) continue
      if (this.#yaml.isMap(value) && value.flow === true && name.endsWith('.password')) {
        this.#source.problems.push(`${name} (${where}) begins with {: put the value in quotes`)
        continue
      }
      if (this.#yaml.isMap(value) && depth < DEPTH_MAX) {
        this.#readMap(value, `${name}.`, depth + 1)
        continue
      }
      const text = this.#textOf(value, 0)
      if (text === null) this.#source.problems.push(`${name} has no value (${where}): set one or remove the line`)
      else this.#entries.push({ name, text, where, ...this.#decimalOf(value) })
    }
  }

  /** Returns null if the node has no value. A quoted empty string is a value. */
  #textOf(node: YamlNode, depth: number): string | null {
    if (this.#yaml.isSeq(node) && depth < DEPTH_MAX) {
      const items = (node.items as YamlNode[]).map(item => this.#textOf(this.#resolveAlias(item), depth + 1))
      return items.includes(null) ? null : items.join(',')
    }
    if (!this.#yaml.isScalar(node) || node.value === null) return null
    const text = node.source ?? ''
    // Quotes inside a quoted scalar are intentional. YAML does not recognize curly quotes, so they are removed here.
    return node.type === 'PLAIN' ? withoutQuotes(text) : text
  }

  #decimalOf(node: YamlNode): { readonly decimal?: string } {
    if (!this.#yaml.isScalar(node)) return {}
    const { value } = node
    return typeof value === 'number' || typeof value === 'bigint' ? { decimal: String(value) } : {}
  }

  #resolveAlias(node: YamlNode): YamlNode {
    const { document, problems } = this.#source
    // The parser drops an unknown tag, so that `!env NAME` would be the text NAME.
    if (node?.tag?.startsWith('!')) {
      problems.push(`${this.#locationOf(node)}: YAML tags are not supported; quote a value that begins with !`)
      return undefined
    }
    if (!this.#yaml.isAlias(node)) return node
    if (++this.#aliasCount > ALIASES_MAX) {
      if (this.#aliasCount === ALIASES_MAX + 1)
        problems.push(`${this.#locationOf(node)}: more than ${ALIASES_MAX} aliases`)
      return undefined
    }
    const target = node.resolve(document)
    if (target === undefined)
      problems.push(`${this.#locationOf(node)}: there is no anchor for this alias; quote a value that begins with *`)
    return target
  }

  #locationOf(node: YamlNode): string {
    const { path, lines } = this.#source
    const offset = node?.range?.[0]
    return offset === undefined ? path : `${path} line ${lines.linePos(offset).line}`
  }
}
