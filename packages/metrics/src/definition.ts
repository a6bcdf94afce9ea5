// What the definition of a metric consists of: type, unit, labels, scope and stability.
import type { BucketSet } from './buckets.ts'
import type { Counter, Gauge, Histogram, Summary } from './cells.ts'
import type { Family } from './family.ts'
import type { Owner } from './owners.ts'

export type MetricType = 'counter' | 'gauge' | 'histogram' | 'summary'
export type Unit = 'seconds' | 'bytes' | null

/**
 * How values of several brokers combine: 'local' describes one broker, 'cluster' is the same on every broker
 * (use max), 'owner' is non-zero only where the coordinator or leader is (summing is right).
 */
export type Scope = 'local' | 'cluster' | 'owner'

/** 'seed' marks a core metric, whose name and type never change; 'compat' serves queries written for other runtimes. */
export type Stability = 'seed' | 'stable' | 'compat'

/**
 * How many series a metric can have. 'A': a number that the configuration bounds. 'T', 'G', 'P': one for each topic,
 * consumer group, partition, within `metrics.topics.max`, `metrics.groups.max` and `metrics.series.max`; further series
 * are aggregated under the label value `__other__`.
 */
export type Cardinality = 'A' | 'T' | 'G' | 'P'

/**
 * When a series that the broker has created is first served. 'atOnce': also at zero. 'withValue': after its first
 * observation. 'withApi': once any 'withApi' series with the same `api` label is not zero.
 *
 * Prometheus sees no increase in a series' first sample. An alert that one event must fire therefore needs 'atOnce',
 * which tests/monitoring/alerts/first-event.test.ts checks.
 */
export type Appearance = 'atOnce' | 'withValue' | 'withApi'

export interface Definition<
  Type extends MetricType = MetricType,
  Labels extends readonly string[] = readonly string[]
> {
  readonly name: string
  readonly type: Type
  readonly unit: Unit
  readonly labels: Labels
  readonly scope: Scope
  readonly stability: Stability
  readonly help: string
  readonly cardinality: Cardinality
  /** The source file that updates the metric; see owners.ts. */
  readonly owner: Owner
  /** The name of a histogram's bucket bounds. Null for other metric types. */
  readonly buckets: BucketSet | null
  /** The label values of a zero-valued series that is served while the metric has no others, so queries get data. */
  readonly whenEmpty: readonly string[] | null
  readonly appears: Appearance
  /** The maximum number of label sets; null selects the default of Family. */
  readonly childrenMax: number | null
}

interface CellByType {
  readonly counter: Counter
  readonly gauge: Gauge
  readonly histogram: Histogram
  readonly summary: Summary
}

/** The object that stores a metric's values: a Counter, Gauge and so on, or a Family of them if it has labels. */
export type CellOf<D> =
  D extends Definition<infer Type, infer Labels>
    ? Labels extends readonly []
      ? CellByType[Type]
      : Family<CellByType[Type], Labels>
    : never

export interface DefinitionOptions<Labels extends readonly string[]> {
  readonly labels?: Labels
  /** Default 'local'. */
  readonly scope?: Scope
  /** Default 'stable'. */
  readonly stability?: Stability
  /** Default 'A'. */
  readonly cardinality?: Cardinality
  readonly whenEmpty?: readonly string[]
  /** Default 'withValue' for a histogram with labels, which has a dozen series per label set; otherwise 'atOnce'. */
  readonly appears?: Appearance
  readonly childrenMax?: number
}

type Shape<Type extends MetricType> = Pick<Definition<Type>, 'type' | 'name' | 'help' | 'buckets'>

/** By Prometheus convention, a name ends in its unit, which only a counter's `_total` may follow. */
function unitOf(name: string): Unit {
  if (/_seconds(_total)?$/.test(name)) return 'seconds'
  return /_bytes(_total)?$/.test(name) ? 'bytes' : null
}

function define<Type extends MetricType, const Labels extends readonly string[]>(
  shape: Shape<Type>,
  options: DefinitionOptions<Labels>
): Definition<Type, Labels> {
  return {
    ...shape,
    unit: unitOf(shape.name),
    // Without `labels` the type parameter is inferred as the empty tuple.
    labels: options.labels ?? ([] as unknown as Labels),
    scope: options.scope ?? 'local',
    stability: options.stability ?? 'stable',
    cardinality: options.cardinality ?? 'A',
    owner: 'broker',
    whenEmpty: options.whenEmpty ?? null,
    appears: options.appears ?? (shape.type === 'histogram' && options.labels !== undefined ? 'withValue' : 'atOnce'),
    childrenMax: options.childrenMax ?? null
  }
}

export function counter<const Labels extends readonly string[] = readonly []>(
  name: string,
  help: string,
  options: DefinitionOptions<Labels> = {}
): Definition<'counter', Labels> {
  return define({ type: 'counter', name, help, buckets: null }, options)
}

export function gauge<const Labels extends readonly string[] = readonly []>(
  name: string,
  help: string,
  options: DefinitionOptions<Labels> = {}
): Definition<'gauge', Labels> {
  return define({ type: 'gauge', name, help, buckets: null }, options)
}

export function histogram<const Labels extends readonly string[] = readonly []>(
  name: string,
  help: string,
  options: DefinitionOptions<Labels> & { readonly buckets: BucketSet }
): Definition<'histogram', Labels> {
  return define({ type: 'histogram', name, help, buckets: options.buckets }, options)
}

/** Defines a summary. It takes no labels, because only compatibility metrics are summaries. */
export function summary(
  name: string,
  help: string,
  options: DefinitionOptions<readonly []> = {}
): Definition<'summary', readonly []> {
  return define({ type: 'summary', name, help, buckets: null }, options)
}

/**
 * Sets the owner of each definition. `D` is not constrained to definitions, because the compiler would then widen the
 * label names to `string`. The catalogue as a whole is type-checked.
 */
export function ownedBy<D extends object>(owner: Owner, definitions: D): D {
  const entries = Object.entries(definitions).map(([key, definition]) => [key, { ...definition, owner }])
  return Object.fromEntries(entries) as D
}
