// Adds a broker's metrics to the prom-client registry of an embedding service.
// Each scrape allocates an object per series, so with many thousands of series, scrape the admin port instead.
import type { Metric, Registry, RegistryContentType } from 'prom-client'
import type { BrokerMetrics } from './broker-metrics.ts'
import { formatBound } from './buckets.ts'
import { catalogue } from './catalogue.ts'
import { type Cell, Histogram, Summary } from './cells.ts'
import type { Definition } from './definition.ts'
import { SUMMARY_QUANTILES } from './exposition/labels.ts'

/** One line of a scrape, in prom-client's representation. */
export interface Sample {
  /** Set if the sample's name differs from the metric's, as with `_bucket`. */
  readonly metricName?: string
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

type Collect = (name: string) => Promise<readonly Sample[]>

/**
 * Registers all metrics or, with 'own', only `streambus_*`, for registries that use `collectDefaultMetrics`. Returns a
 * function that unregisters them. If a name is taken, it throws and leaves the registry unchanged.
 */
export function registerIn(
  registry: Registry<RegistryContentType>,
  metrics: BrokerMetrics,
  scope: 'all' | 'own'
): () => void {
  return registerSamples(registry, name => samplesOf(metrics, name), scope)
}

/** As `registerIn`, for metrics that are collected elsewhere, such as in another process. */
export function registerSamples(
  registry: Registry<RegistryContentType>,
  collect: Collect,
  scope: 'all' | 'own'
): () => void {
  const registeredNames: string[] = []
  const remove = (): void => {
    for (const name of registeredNames.splice(0)) registry.removeSingleMetric(name)
  }
  for (const definition of Object.values<Definition>(catalogue)) {
    const { name } = definition
    if (scope === 'own' && !name.startsWith('streambus_')) continue
    try {
      registry.registerMetric(familyOf(definition, collect))
    } catch (error) {
      remove()
      throw error
    }
    registeredNames.push(name)
  }
  return remove
}

/** The samples of one metric. A scrape calls this for all metrics in one event loop turn, so they share a snapshot. */
export async function samplesOf(metrics: BrokerMetrics, name: string): Promise<Sample[]> {
  const snapshot = (await metrics.snapshot()).find(({ definition }) => definition.name === name)
  const values: Sample[] = []
  for (const { labels, cell } of snapshot?.series ?? []) {
    for (const line of linesOf(name, labels, cell))
      values.push({ ...line, value: snapshot?.values[values.length] as number })
  }
  return values
}

function familyOf({ name, help, type, labels }: Definition, collect: Collect): Metric {
  const family = {
    // For OpenMetrics, the registry strips `_total` from this field and appends it to the samples.
    name,
    help,
    type,
    labelNames: labels,
    aggregator: 'sum',
    async get() {
      const values = await collect(name)
      return { name: family.name, help, type, values, aggregator: 'sum' }
    },
    /** `registry.resetMetrics()` must not reset the broker's counters. */
    reset() {}
  }
  return family as unknown as Metric
}

/** The name and labels for each output line of one series, in the order of the snapshot's values. */
function linesOf(name: string, labels: Sample['labels'], cell: Cell): readonly Omit<Sample, 'value'>[] {
  const sumAndCount = [
    { metricName: `${name}_sum`, labels },
    { metricName: `${name}_count`, labels }
  ]
  if (cell instanceof Histogram) {
    const bounds = [...cell.bounds.map(formatBound), '+Inf']
    return [...bounds.map(le => ({ metricName: `${name}_bucket`, labels: { ...labels, le } })), ...sumAndCount]
  }
  if (cell instanceof Summary)
    return [
      ...SUMMARY_QUANTILES.map(quantile => ({ labels: { ...labels, quantile: String(quantile) } })),
      ...sumAndCount
    ]
  return [{ labels }]
}
