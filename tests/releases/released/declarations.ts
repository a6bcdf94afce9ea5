// Describes the types of the package's `exports` as plain data, using the TypeScript checker on the sources.
import fs from 'node:fs'
import path from 'node:path'
import type { Node } from 'typescript/ast'
import * as ts from 'typescript/sync'

/** A primitive type or a key of `Declarations.types`; a union; or an object or function. */
export type Shape = string | Shape[] | Members

/**
 * The keys: `.name` is a field, `[string]` an index signature, `(0)` the first parameter, `()` the result, `new(0)` and
 * `new()` those of a constructor, `<0>` the constraint of a type parameter, `<0>=` its default, and `type Name` an
 * exported type. A final `?` means optional. `extends` names a library's type, such as Promise, and `[0]` is its first
 * type argument.
 */
export interface Members {
  [key: string]: Shape
}

export interface Declarations {
  /** By import specifier. */
  readonly exports: Record<string, Members>
  /** The named types that the exports reach. */
  readonly types: Members
}

/** The fields of various syntax nodes that are needed here. */
interface Syntax extends Node {
  readonly isTypeOnly?: boolean
  readonly modifierFlags?: number
  readonly questionToken?: Node
  readonly initializer?: Node
  readonly dotDotDotToken?: Node
  readonly defaultType?: Node
  readonly typeParameters?: readonly Syntax[]
}

/** The declarations that the package in `root` publishes. */
export function packageDeclarations(root: string): Declarations {
  const { name, exports } = JSON.parse(fs.readFileSync(path.join(root, 'package.json'), 'utf8')) as {
    readonly name: string
    readonly exports: Readonly<Record<string, { readonly types?: string }>>
  }
  const files: Record<string, string> = {}
  for (const [entry, { types }] of Object.entries(exports)) {
    const source = types?.replace(/^\.\/dist(.*)\.d\.ts$/, 'packages$1.ts')
    if (source !== undefined) files[path.posix.join(name, entry)] = path.join(root, source)
  }
  return declarationsOf(path.join(root, 'tools/package/tsconfig.json'), files)
}

/** `files` has the absolute path of each import specifier. */
export function declarationsOf(tsconfig: string, files: Readonly<Record<string, string>>): Declarations {
  const api = new ts.API({ cwd: path.dirname(tsconfig) })
  try {
    const { checker, program } = api.createSnapshot({ openProjects: [tsconfig] }).getProjects()[0] as ts.Project
    const reader = new ShapeReader(checker)
    const exports: Record<string, Members> = {}
    for (const [specifier, file] of Object.entries(files)) {
      const source = program.getSourceFile(file)
      if (source === undefined) throw new Error(`${tsconfig} does not include ${file}`)
      exports[specifier] = reader.exportsOf(source)
    }
    return { exports, types: reader.types }
  } finally {
    api.close()
  }
}

class ShapeReader {
  readonly types: Members = {}
  readonly #checker: ts.Checker
  /** The symbol id of each key of `types`, because two files may use the same name. */
  readonly #owners = new Map<string, number>()

  constructor(checker: ts.Checker) {
    this.#checker = checker
  }

  exportsOf(source: Node): Members {
    const checker = this.#checker
    const members: Members = {}
    for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(source) as ts.Symbol)) {
      const isAlias = (exported.flags & ts.SymbolFlags.Alias) !== 0
      const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported
      const nodes = [syntaxOf(symbol), syntaxOf(exported)].flatMap(withAncestors)
      if (nodes.some(isHidden)) continue
      if (symbol.flags & ts.SymbolFlags.Value && !nodes.some(node => node.isTypeOnly)) {
        members[`.${exported.name}`] = this.#shape(checker.getTypeOfSymbol(symbol))
      }
      if (symbol.flags & ts.SymbolFlags.Type) {
        const key = `type ${exported.name}`
        members[key] = this.#shape(checker.getDeclaredTypeOfSymbol(symbol))
        Object.assign(members, this.#typeParameters(key, syntaxOf(symbol)))
      }
    }
    return members
  }

  #shape(type: ts.Type | undefined): Shape {
    if (type === undefined || type.isErrorType()) throw new Error('a public type does not compile')
    if (type.flags & ts.TypeFlags.TypeParameter) return 'type parameter'
    let name = this.#checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation)
    if (!(type.flags & ts.TypeFlags.StructuredType) || this.#checker.isTupleType(type)) return name
    const symbol = type.getAliasSymbol() ?? classOrInterfaceOf(type)
    if (symbol === undefined || isFromLibrary(symbol)) return this.#structure(type)
    while ((this.#owners.get(name) ?? symbol.id) !== symbol.id) name += "'"
    if (!this.#owners.has(name)) {
      this.#owners.set(name, symbol.id)
      this.types[name] = this.#structure(type)
    }
    return name
  }

  #structure(type: ts.Type): Shape {
    const checker = this.#checker
    if (type.isUnionType()) return type.getTypes().map(each => this.#shape(each))
    const members = this.#libraryBase(type)
    if (isFromLibrary(classOrInterfaceOf(type))) return members
    for (const field of checker.getPropertiesOfType(type)) {
      const isInherited = 'extends' in members && isFromLibrary(field)
      if (isInherited || /^(__)?#|^prototype$/.test(field.name) || isHidden(syntaxOf(field))) continue
      const name = field.name.replace(/^__@(\w+)@\d+$/, 'Symbol.$1')
      const optional = field.flags & ts.SymbolFlags.Optional ? '?' : ''
      members[`.${name}${optional}`] = this.#shape(checker.getTypeOfSymbol(field))
    }
    for (const { keyType, valueType } of checker.getIndexInfosOfType(type)) {
      members[`[${checker.typeToString(keyType)}]`] = this.#shape(valueType)
    }
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      const overloads = checker
        .getSignaturesOfType(type, kind)
        .filter(each => !each.isAbstract && !isHidden(each.declaration?.resolve()))
      Object.assign(members, ...overloads.map((signature, index) => this.#signature(signature, index)))
    }
    return members
  }

  /** A library's members are left out, so that updating the library changes nothing. */
  #libraryBase(type: ts.Type): Members {
    const symbol = classOrInterfaceOf(type)
    if (symbol === undefined) return {}
    if (!isFromLibrary(symbol)) {
      const bases = this.#checker.getDeclaredTypeOfSymbol(symbol).getBaseTypes() ?? []
      return Object.assign({}, ...bases.map(base => this.#libraryBase(base))) as Members
    }
    const typeArguments = type.isTypeReference() ? this.#checker.getTypeArguments(type) : []
    const entries = typeArguments.map((each, index) => [`[${index}]`, this.#shape(each)] as const)
    return { extends: `library ${symbol.name}`, ...Object.fromEntries(entries) }
  }

  #signature(signature: ts.Signature, overload: number): Members {
    const prefix = signature.isConstruct ? 'new' : ''
    const members = this.#typeParameters(prefix, signature.declaration?.resolve())
    for (const [index, parameter] of signature.getParameters().entries()) {
      const { questionToken, initializer, dotDotDotToken } = syntaxOf(parameter) ?? {}
      const type = this.#checker.getParameterType(signature, index)
      const shape = this.#shape(type)
      const optional = (questionToken ?? initializer ?? dotDotDotToken) ? '?' : ''
      // `...surplus: never[]` accepts no argument.
      if (shape !== 'never') members[`${prefix}(${dotDotDotToken ? '...' : ''}${index})${optional}`] = shape
    }
    members[`${prefix}()`] = this.#shape(this.#checker.getReturnTypeOfSignature(signature))
    return overload === 0 ? members : { [`${prefix}{overload ${overload}}`]: members }
  }

  #typeParameters(prefix: string, declaration: Syntax | undefined): Members {
    const members: Members = {}
    for (const [index, node] of Array.from(declaration?.typeParameters ?? []).entries()) {
      const constraint = (this.#checker.getTypeAtLocation(node) as ts.TypeParameter).getConstraint()
      members[`${prefix}<${index}>${node.defaultType ? '?' : ''}`] = constraint ? this.#shape(constraint) : 'unknown'
      if (node.defaultType)
        members[`${prefix}<${index}>=`] = this.#shape(this.#checker.getTypeAtLocation(node.defaultType))
    }
    return members
  }
}

function syntaxOf(symbol: ts.Symbol): Syntax | undefined {
  return symbol.declarations[0]?.resolve()
}

/** The node and its ancestors, without the source file node. */
function withAncestors(node: Syntax | undefined): Syntax[] {
  return node?.parent === undefined ? [] : [node, ...withAncestors(node.parent)]
}

/** Private, protected, or removed from the published declarations by `stripInternal`. */
function isHidden(node: Syntax | undefined): boolean {
  if (node === undefined) return false
  if ((node.modifierFlags ?? 0) & ts.ModifierFlags.NonPublicAccessibilityModifier) return true
  return node.getSourceFile().text.slice(node.pos, node.getStart()).includes('@internal')
}

function classOrInterfaceOf(type: ts.Type): ts.Symbol | undefined {
  const symbol = type.getSymbol()
  return (symbol?.flags ?? 0) & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface) ? symbol : undefined
}

function isFromLibrary(symbol: ts.Symbol | undefined): boolean {
  return symbol?.declarations[0]?.path.includes('/node_modules/') === true
}
