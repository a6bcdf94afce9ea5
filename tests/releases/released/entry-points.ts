// Lists everything that the packages export, types and the public members of classes included, by reading their source.
import fs from 'node:fs'
import path from 'node:path'
import { parseAst } from 'vitest/node'

interface Name {
  readonly name?: string
  readonly value?: string
}

interface Member {
  readonly key?: Name & { readonly type: string }
  readonly kind?: string
  readonly static?: boolean
  readonly computed?: boolean
  readonly accessibility?: string | null
}

interface Declaration {
  readonly type: string
  readonly id?: Name
  readonly declarations?: readonly { readonly id: Name }[]
  readonly superClass?: Name | null
  readonly body?: { readonly body: readonly Member[] }
}

interface Statement extends Declaration {
  readonly source?: { readonly value: string } | null
  readonly exported?: Name | null
  readonly specifiers?: readonly { readonly exported?: Name; readonly imported?: Name; readonly local: Name }[]
  readonly declaration?: Declaration | null
}

/** One line for each name and member: `export @streambus/base/node nodeDisk`, `member PACKAGE Log.read()`. */
export function exportLines(root: string): string[] {
  const entries = entryPointsOf(root)
  const sources = new Sources(entries)
  return [...entries].flatMap(([entry, file]) =>
    sources
      .exportedNames(file)
      .flatMap(name => [
        `export ${entry} ${name}`,
        ...sources.membersOfExport(file, name).map(member => `member ${entry} ${name}.${member}`)
      ])
  )
}

/** Files by the specifier that imports them. */
function entryPointsOf(root: string): ReadonlyMap<string, string> {
  const entries = new Map<string, string>()
  for (const directory of fs.readdirSync(path.join(root, 'packages')).map(each => path.join(root, 'packages', each))) {
    const manifest = path.join(directory, 'package.json')
    if (!fs.existsSync(manifest)) continue
    const { name, exports = {} } = JSON.parse(fs.readFileSync(manifest, 'utf8')) as {
      readonly name: string
      readonly exports?: Readonly<Record<string, string>>
    }
    for (const [entry, file] of Object.entries(exports))
      entries.set(path.posix.join(name, entry), path.join(directory, file))
  }
  return entries
}

class Sources {
  readonly #entries: ReadonlyMap<string, string>
  readonly #parsed = new Map<string, readonly Statement[]>()

  constructor(entries: ReadonlyMap<string, string>) {
    this.#entries = entries
  }

  exportedNames(file: string | undefined): string[] {
    return this.#statements(file).flatMap(statement => {
      const { type, exported, specifiers = [], declaration } = statement
      if (type === 'ExportAllDeclaration')
        return exported ? [textOf(exported)] : this.exportedNames(this.#sourceOf(statement, file))
      if (type !== 'ExportNamedDeclaration') return []
      const declared = declaration?.declarations?.map(({ id }) => id) ?? (declaration?.id ? [declaration.id] : [])
      return [...specifiers.map(({ exported: name }) => name), ...declared].map(textOf)
    })
  }

  /** Follows re-exports. Empty if the export is not a class. */
  membersOfExport(file: string | undefined, name: string): string[] {
    return this.#statements(file).flatMap(statement => {
      const { type, source, exported, specifiers = [], declaration } = statement
      const from = (): string | undefined => this.#sourceOf(statement, file)
      if (type === 'ExportAllDeclaration') return exported ? [] : this.membersOfExport(from(), name)
      if (type !== 'ExportNamedDeclaration') return []
      if (declaration?.id?.name === name) return this.#membersOfLocal(file, name)
      const local = specifiers.find(each => textOf(each.exported) === name)?.local
      if (local === undefined) return []
      return source ? this.membersOfExport(from(), textOf(local)) : this.#membersOfLocal(file, textOf(local))
    })
  }

  /** Includes inherited members, so that a member may move to a base class. */
  #membersOfLocal(file: string | undefined, name: string): string[] {
    return this.#statements(file).flatMap(statement => {
      const imported = statement.specifiers?.find(({ local }) => local.name === name)?.imported
      if (imported !== undefined) return this.membersOfExport(this.#sourceOf(statement, file), textOf(imported))
      const { type, id, superClass, body } = statement.declaration ?? statement
      if (type !== 'ClassDeclaration' || id?.name !== name) return []
      const inherited = superClass?.name === undefined ? [] : this.#membersOfLocal(file, superClass.name)
      return [...inherited, ...(body?.body ?? []).filter(isPublic).map(memberText)]
    })
  }

  /** The imported file, or undefined for a module outside this repository. */
  #sourceOf({ source }: Statement, file = ''): string | undefined {
    const specifier = source?.value ?? ''
    return specifier.startsWith('.') ? path.join(path.dirname(file), specifier) : this.#entries.get(specifier)
  }

  #statements(file: string | undefined): readonly Statement[] {
    if (file === undefined) return []
    const parse = () => parseAst(fs.readFileSync(file, 'utf8'), { lang: 'ts' }, file).body as unknown as Statement[]
    const statements = this.#parsed.get(file) ?? parse()
    this.#parsed.set(file, statements)
    return statements
  }
}

function isPublic({ key, kind, computed, accessibility }: Member): boolean {
  return key?.type === 'Identifier' && kind !== 'constructor' && computed !== true && accessibility !== 'private'
}

/** A field may become a getter, but not a method. */
function memberText(member: Member): string {
  return `${textOf(member.key)}${member.kind === 'method' ? '()' : ''}${member.static === true ? ' static' : ''}`
}

function textOf(name: Name | undefined): string {
  return name?.name ?? name?.value ?? ''
}
