// Lists the syntax nodes of a TypeScript file, each with its parent and its enclosing function.
import { type ESTree, parseSync } from 'rolldown/utils'

export interface LocatedNode {
  readonly node: ESTree.Node
  readonly parent: LocatedNode | null
  /** The name of the enclosing method or top-level function; '' outside of one. */
  readonly within: string
}

/** The mutants of one file are located one after another, and each needs the file's nodes. */
let lastParsed: { readonly source: string; readonly nodes: readonly LocatedNode[] } | null = null

/** Parents come before their children. Throws on a syntax error. */
export function nodesOf(file: string, source: string): readonly LocatedNode[] {
  if (lastParsed?.source === source) return lastParsed.nodes
  const { program, errors } = parseSync(file, source, { preserveParens: false })
  if (errors.length > 0) throw new Error(`${file} cannot be parsed: ${errors[0]?.message}`)
  const found: LocatedNode[] = []
  const visit = (node: ESTree.Node, parent: LocatedNode | null): void => {
    const located = { node, parent, within: parent?.within || nameOf(node, source) }
    found.push(located)
    for (const child of Object.values(node).flat()) if (isNode(child)) visit(child, located)
  }
  visit(program, null)
  lastParsed = { source, nodes: found }
  return found
}

/** The code of a node on one line, so that it does not depend on how the formatter wraps it. */
export function textOf({ start, end }: ESTree.Span, source: string): string {
  return source
    .slice(start, end)
    .replace(/(?<=[([])\s+|\s+(?=[)\]]|\??\.\w)/g, '')
    .replace(/\s+/g, ' ')
}

function nameOf(node: ESTree.Node, source: string): string {
  if (node.type === 'FunctionDeclaration') return node.id?.name ?? ''
  return node.type === 'MethodDefinition' ? textOf(node.key, source) : ''
}

function isNode(value: unknown): value is ESTree.Node {
  return typeof value === 'object' && value !== null && 'type' in value
}
