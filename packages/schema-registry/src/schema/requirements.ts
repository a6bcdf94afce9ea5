// Evaluates compatibility rules over a graph of (reader, writer) pairs, each pair once even in recursive schemas.
import { FINDINGS_MAX, type Finding } from './finding.ts'

export interface Pair<T> {
  readonly reader: T
  readonly writer: T
}

/** A condition for the compatibility of a pair. It is met if one of the pairs in `anyOf` is compatible. */
export interface Requirement<T> {
  readonly anyOf: readonly Pair<T>[]
  /** Reported if the requirement is not met. Its path is relative to the pair. */
  readonly finding?: Finding
  /** If set, the findings of the pairs in `anyOf` are reported too, below this path. */
  readonly step?: string
}

interface Vertex<T> {
  readonly pair: Pair<T>
  readonly edges: Edge<T>[]
  readonly incoming: Edge<T>[]
}

interface Edge<T> {
  readonly requirement: Requirement<T>
  readonly source: Vertex<T>
  readonly targets: readonly Vertex<T>[]
  /** The number of targets that are not known to be incompatible. */
  viable: number
}

/** A requirement that nothing can meet. */
export function violation(rule: string, path: string, describe: Finding['describe']): Requirement<never> {
  return { anyOf: [], finding: { rule, path, describe } }
}

/** Empty if `root` is compatible. A cycle of pairs is compatible unless it depends on a violation. */
export function unmetRequirements<T>(
  root: Pair<T>,
  requirementsOf: (pair: Pair<T>) => readonly Requirement<T>[]
): Finding[] {
  const vertices = graphOf(root, requirementsOf)
  // Iterating a Set also visits the entries that are added meanwhile.
  const incompatible = new Set(vertices.filter(({ edges }) => edges.some(({ viable }) => viable === 0)))
  for (const { incoming } of incompatible) {
    for (const edge of incoming) if (--edge.viable === 0) incompatible.add(edge.source)
  }
  return findingsOf(vertices[0] as Vertex<T>)
}

/** The root is first. */
function graphOf<T>(root: Pair<T>, requirementsOf: (pair: Pair<T>) => readonly Requirement<T>[]): Vertex<T>[] {
  const vertices: Vertex<T>[] = []
  const byReader = new Map<T, Map<T, Vertex<T>>>()
  const vertexOf = (pair: Pair<T>): Vertex<T> => {
    const byWriter = byReader.get(pair.reader) ?? new Map<T, Vertex<T>>()
    const known = byWriter.get(pair.writer)
    if (known !== undefined) return known
    const vertex = { pair, edges: [], incoming: [] }
    byReader.set(pair.reader, byWriter.set(pair.writer, vertex))
    vertices.push(vertex)
    return vertex
  }
  vertexOf(root)
  for (const source of vertices) {
    for (const requirement of requirementsOf(source.pair)) {
      const targets = requirement.anyOf.map(vertexOf)
      const edge = { requirement, source, targets, viable: targets.length }
      source.edges.push(edge)
      for (const target of targets) target.incoming.push(edge)
    }
  }
  return vertices
}

function findingsOf<T>(root: Vertex<T>): Finding[] {
  const findings: Finding[] = []
  const [reported, enclosing] = [new Set<Vertex<T>>(), new Set<Vertex<T>>()]
  const report = (vertex: Vertex<T>, path: string): void => {
    if (reported.has(vertex)) return
    reported.add(vertex)
    enclosing.add(vertex)
    for (const { requirement, targets, viable } of vertex.edges) {
      // A reference to an enclosing type fails for a reason that is reported at that type.
      if (viable > 0 || targets.some(target => enclosing.has(target))) continue
      const { finding, step } = requirement
      if (step !== undefined) for (const target of targets) report(target, path + step)
      if (findings.length === FINDINGS_MAX) break
      if (finding !== undefined) findings.push({ ...finding, path: path + finding.path })
    }
    enclosing.delete(vertex)
  }
  report(root, '')
  return findings
}
