// Reads the values of all metrics at one moment, to be written out afterwards.
import { assert } from '@streambus/base'
import { buckets } from '../buckets.ts'
import { type Cells, catalogue, type MetricKey } from '../catalogue.ts'
import { type Cell, type Exemplar, Gauge, Histogram, Summary } from '../cells.ts'
import type { Definition } from '../definition.ts'
import { type Child, Family } from '../family.ts'
import { SUMMARY_QUANTILES } from './labels.ts'
import { isUnknown, UsedSeries } from './served-series.ts'

const NO_LABELS: Readonly<Record<string, string>> = {}

/** One metric at one moment. */
export interface MetricSnapshot {
  readonly definition: Definition
  /** The series, in the order of `values`. Each has one value per output line, so a histogram has several. */
  readonly series: readonly Child<Cell>[]
  readonly values: readonly number[]
  /** The exemplars by index in `values`; null if there are none. */
  readonly exemplars: ReadonlyMap<number, Exemplar> | null
}

/** Which optional series a scrape has. */
export interface Selection {
  readonly withCompatibility: boolean
  /** Whether to ignore `Definition.appears`. */
  readonly withUnused: boolean
}

/** Takes snapshots. It copies only numbers, so one event loop turn suffices even for very many series. */
export class Snapshots {
  readonly #cells: Cells
  readonly #used: UsedSeries
  /** The single series of each unlabelled metric, and the zero placeholder of each empty family. */
  readonly #singleSeries = new Map<MetricKey, Child<Cell>>()

  constructor(cells: Cells) {
    this.#cells = cells
    this.#used = new UsedSeries(cells)
  }

  /** Sets `lineCount` to the lines of the snapshot before it reads the values, so that a scrape can count itself. */
  take(selection: Selection, lineCount: Gauge): readonly MetricSnapshot[] {
    const metrics = this.#metricsOf(selection).map(([key, definition]) => {
      const series = this.#seriesOf(key, definition, selection)
      return { definition, series: series.some(isUnknown) ? series.filter(each => !isUnknown(each)) : series }
    })
    lineCount.set(metrics.reduce((sum, { series }) => sum + linesOf(series[0]) * series.length, 0))
    return metrics.map(({ definition, series }) => ({ definition, series, ...valuesOf(series) }))
  }

  /** The lines of a snapshot, if no value were unknown. It does not visit the series of topics and partitions. */
  countLines(selection: Selection): number {
    let count = 0
    for (const [key, definition] of this.#metricsOf(selection)) {
      const metric: Cell | Family<Cell> = this.#cells[key]
      if (definition.appears === 'atOnce' && metric instanceof Family && metric.size > 0) {
        const [first] = metric.children()
        count += linesOf(first) * metric.size
      } else {
        const series = this.#seriesOf(key, definition, selection)
        count += linesOf(series[0]) * series.length
      }
    }
    return count
  }

  #metricsOf({ withCompatibility }: Selection): readonly [MetricKey, Definition][] {
    this.#used.update()
    const entries = Object.entries(catalogue) as [MetricKey, Definition][]
    return entries.filter(([, { stability }]) => withCompatibility || stability !== 'compat')
  }

  #seriesOf(key: MetricKey, definition: Definition, { withUnused }: Selection): readonly Child<Cell>[] {
    const metric: Cell | Family<Cell> = this.#cells[key]
    if (metric instanceof Family && metric.size > 0) {
      return withUnused ? [...metric.children()] : this.#used.of(definition, metric)
    }
    if (metric instanceof Family && definition.whenEmpty === null) return []
    let child = this.#singleSeries.get(key)
    if (child === undefined) {
      child = metric instanceof Family ? zeroSeriesOf(definition) : { labels: NO_LABELS, cell: metric, prefixes: null }
      this.#singleSeries.set(key, child)
    }
    return [child]
  }
}

/** The output lines of a series. All series that a metric has at one time have the same number. */
function linesOf(series: Child<Cell> | undefined): number {
  if (series?.cell instanceof Histogram) return series.cell.counts.length + 2
  return series?.cell instanceof Summary ? SUMMARY_QUANTILES.length + 2 : 1
}

/** The placeholder series of an empty family, so that queries return zero instead of no data. */
function zeroSeriesOf({ name, labels, whenEmpty, buckets: bucketSet }: Definition): Child<Cell> {
  assert(labels.length === whenEmpty?.length, `${name}: one value per label`)
  const pairs = Object.fromEntries(labels.map((label, index) => [label, whenEmpty[index] as string]))
  // No real series has an empty label value, so such a placeholder never grows and needs no bucket but +Inf.
  const cell = bucketSet === null ? new Gauge() : new Histogram(whenEmpty.includes('') ? [] : buckets[bucketSet])
  return { labels: pairs, cell, prefixes: null }
}

function valuesOf(series: readonly Child<Cell>[]): Pick<MetricSnapshot, 'values' | 'exemplars'> {
  const values: number[] = []
  const exemplars = new Map<number, Exemplar>()
  for (const { cell } of series) {
    if (cell instanceof Histogram) addHistogram(cell, values, exemplars)
    else if (cell instanceof Summary) values.push(...cell.quantiles(SUMMARY_QUANTILES), cell.sum, cell.count)
    else values.push(cell.value)
  }
  return { values, exemplars: exemplars.size === 0 ? null : exemplars }
}

function addHistogram(cell: Histogram, values: number[], exemplars: Map<number, Exemplar>): void {
  let cumulativeCount = 0
  for (let bucket = 0; bucket < cell.counts.length; bucket++) {
    cumulativeCount += cell.counts[bucket] as number
    const exemplar = cell.exemplarOf(bucket)
    if (exemplar !== undefined) exemplars.set(values.length, exemplar)
    values.push(cumulativeCount)
  }
  values.push(cell.sum, cumulativeCount)
}

/** A placeholder that gives every series its type. The values are in `Listing.values`. */
const GAUGE = new Gauge()

/** A snapshot of a gauge that is computed for a single response, and not stored between scrapes. */
export class Listing implements MetricSnapshot {
  readonly definition: Definition
  readonly series: Child<Cell>[] = []
  readonly values: number[] = []
  readonly exemplars = null

  constructor(definition: Definition) {
    assert(definition.type === 'gauge', `${definition.name}: only gauges are computed for a response`)
    this.definition = definition
  }

  /** Adds a series, unless its value is unknown (NaN). `labelValues` has one value for each label name. */
  add(labelValues: readonly string[], value: number): void {
    const { name, labels: names } = this.definition
    assert(labelValues.length === names.length, `${name}: one value per label`)
    if (Number.isNaN(value)) return
    const labels = Object.fromEntries(names.map((label, index) => [label, labelValues[index] as string]))
    this.series.push({ labels, cell: GAUGE, prefixes: null })
    this.values.push(value)
  }
}
