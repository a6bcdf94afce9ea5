// Finds queries that stay at zero because they need a missing feature or other brokers.
import { type Awaited, catalogue, type Owner, owners } from '@streambus/metrics'
import { namesIn } from '../../../../../tools/promql/index.ts'

/** Subsystems whose metrics stay at zero on a single broker. */
const CLUSTER_ONLY_OWNERS: ReadonlySet<Owner> = new Set(['elections', 'replication'])
export const OTHER_BROKERS = 'other brokers'

const awaitedBy = new Map<string, Awaited | typeof OTHER_BROKERS | null>(
  Object.values(catalogue).map(({ name, owner }) => [
    name,
    CLUSTER_ONLY_OWNERS.has(owner) ? OTHER_BROKERS : owners[owner].awaits
  ])
)

/** The feature without which an expression stays at zero. Null if a single broker updates all its metrics. */
export function missingFeatureOf(expr: string): Awaited | typeof OTHER_BROKERS | null {
  const awaited = [...namesIn(expr)].map(
    name => awaitedBy.get(name) ?? awaitedBy.get(name.replace(/_(bucket|sum|count)$/, '')) ?? null
  )
  return awaited.find(one => one !== null) ?? null
}
