// Finds queries that stay at zero without a missing feature or without other brokers.
import { type Awaited, catalogue, type Owner, owners } from '@streambus/metrics'
import { namesIn } from '../../../../tools/promql/index.ts'

/** Metric owners that report nothing on a single broker. */
const OF_OTHERS: ReadonlySet<Owner> = new Set(['elections', 'replication'])
export const OTHER_BROKERS = 'other brokers'

const awaitedBy = new Map<string, Awaited | typeof OTHER_BROKERS | null>(
  Object.values(catalogue).map(({ name, owner }) => [name, OF_OTHERS.has(owner) ? OTHER_BROKERS : owners[owner].awaits])
)

/** The feature that an expression needs to leave zero; null if a single broker feeds all its metrics. */
export function awaitedIn(expr: string): Awaited | typeof OTHER_BROKERS | null {
  const awaited = [...namesIn(expr)].map(
    name => awaitedBy.get(name) ?? awaitedBy.get(name.replace(/_(bucket|sum|count)$/, '')) ?? null
  )
  return awaited.find(one => one !== null) ?? null
}
