// Checks that imports between a package's folders form no cycle, and that broker folders import only lower layers.

/** The broker's folders from top to bottom. A folder may import only those after it. */
export const BROKER_LAYERS: readonly string[] = [
  'server',
  'http',
  'observability',
  'notify',
  'net',
  'handlers',
  'mirror',
  'job-ids',
  'tiered',
  'cluster-view',
  'share',
  'coordinator',
  'partition-access',
  'cluster',
  'restore',
  'controller',
  'replica',
  'metadata',
  'config',
  'security',
  'rpc'
]

/** The folders that each folder may import. */
type ImportTable = Readonly<Record<string, readonly string[]>>

export function upwardImports(table: ImportTable, layers: readonly string[]): string[] {
  return Object.entries(table).flatMap(([from, targets]) =>
    targets.filter(to => layers.includes(to) && layers.indexOf(to) < layers.indexOf(from)).map(to => `${from} → ${to}`)
  )
}

/** Describes each cycle as a path, such as `a → b → a`. */
export function cyclesIn(edges: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles: string[] = []
  const visited = new Set<string>()
  const visit = (node: string, path: readonly string[]): void => {
    if (path.includes(node)) cycles.push([...path.slice(path.indexOf(node)), node].join(' → '))
    else if (!visited.has(node)) for (const target of edges.get(node) ?? []) visit(target, [...path, node])
    visited.add(node)
  }
  for (const node of edges.keys()) visit(node, [])
  return cycles
}
