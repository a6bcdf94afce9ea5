// Evaluates compatibility rules over a graph of (reader, writer) pairs, each pair once even in recursive schemas.
import { INCOMPATIBILITIES_MAX, type Incompatibility, SchemaInvalid } from './parsed-schema.ts'

/** The work limit. It suffices for two schemas of the maximum size if each type is compared with one other type. */
const STEPS_MAX = 500_000

export interface Pair<T> {
  readonly reader: T
  readonly writer: T
}

/** A condition for the compatibility of a pair. It is met if one of the pairs in `anyOf` is compatible. */
export interface Requirement<T> {
  /** The alternatives, in order of preference. A pair is evaluated only when all earlier ones are incompatible. */
  readonly anyOf: Iterable<Pair<T>>
  /** Reported if the requirement is not met. Its path is relative to the pair. */
  readonly incompatibility?: Incompatibility
  /** If set, the incompatibilities of the pairs in `anyOf` are reported too, with this path prefix. */
  readonly step?: string
}

/**
 * Lists a pair's requirements. It must call `spend` with one step per member of the type, such as a field. `spend`
 * throws SchemaInvalid once STEPS_MAX is exceeded.
 */
type RequirementsOf<T> = (pair: Pair<T>, spend: (steps: number) => void) => readonly Requirement<T>[]

interface Vertex<T> {
  readonly edges: Edge<T>[]
  /** The requirements that rely on this pair. They are evaluated again if it turns out to be incompatible. */
  readonly dependents: Edge<T>[]
  isIncompatible: boolean
}

interface Edge<T> {
  readonly requirement: Requirement<T>
  readonly source: Vertex<T>
  readonly untried: Iterator<Pair<T>>
  readonly targets: Vertex<T>[]
  isMet: boolean
}

/** Expresses an incompatibility as a requirement that has no alternatives, and so is never met. */
export function violation(rule: string, path: string, describe: Incompatibility['describe']): Requirement<never> {
  return { anyOf: [], incompatibility: { rule, path, describe } }
}

/** Returns the incompatibilities of `root`. Recursive types are compatible unless they lead to a violation. */
export function unmetRequirements<T>(root: Pair<T>, requirementsOf: RequirementsOf<T>): Incompatibility[] {
  const byReader = new Map<T, Map<T, Vertex<T>>>()
  /** The requirements whose next alternative must be evaluated. */
  const pendingEdges: Edge<T>[] = []
  let steps = 0
  const chargeSteps = (count: number): void => {
    steps += count
    if (steps > STEPS_MAX) throw new SchemaInvalid(`the comparison exceeds the limit of ${STEPS_MAX} steps`)
  }
  const vertexOf = (pair: Pair<T>): Vertex<T> => {
    chargeSteps(1)
    const byWriter = byReader.get(pair.reader) ?? new Map<T, Vertex<T>>()
    const cachedVertex = byWriter.get(pair.writer)
    if (cachedVertex !== undefined) return cachedVertex
    const source: Vertex<T> = { edges: [], dependents: [], isIncompatible: false }
    byReader.set(pair.reader, byWriter.set(pair.writer, source))
    for (const requirement of requirementsOf(pair, chargeSteps)) {
      const edge = { requirement, source, untried: requirement.anyOf[Symbol.iterator](), targets: [], isMet: true }
      source.edges.push(edge)
      pendingEdges.push(edge)
    }
    return source
  }
  const start = vertexOf(root)
  for (let edge = pendingEdges.pop(); edge !== undefined; edge = pendingEdges.pop()) {
    const next = edge.untried.next()
    if (next.done === true) {
      edge.isMet = false
      edge.source.isIncompatible = true
      for (const dependent of edge.source.dependents.splice(0)) pendingEdges.push(dependent)
    } else {
      const target = vertexOf(next.value)
      edge.targets.push(target)
      if (target.isIncompatible) pendingEdges.push(edge)
      else target.dependents.push(edge)
    }
  }
  return findingsOf(start)
}

function findingsOf<T>(root: Vertex<T>): Incompatibility[] {
  const incompatibilities: Incompatibility[] = []
  const reportedVertices = new Set<Vertex<T>>()
  const ancestors = new Set<Vertex<T>>()
  const report = (vertex: Vertex<T>, path: string): void => {
    if (reportedVertices.has(vertex)) return
    reportedVertices.add(vertex)
    ancestors.add(vertex)
    for (const { requirement, targets, isMet } of vertex.edges) {
      // Skip a recursive reference, because its incompatibility is reported at the enclosing type.
      if (isMet || targets.some(target => ancestors.has(target))) continue
      const { incompatibility, step } = requirement
      if (step !== undefined) for (const target of targets) report(target, path + step)
      if (incompatibilities.length === INCOMPATIBILITIES_MAX) break
      if (incompatibility !== undefined)
        incompatibilities.push({ ...incompatibility, path: path + incompatibility.path })
    }
    ancestors.delete(vertex)
  }
  report(root, '')
  return incompatibilities
}
