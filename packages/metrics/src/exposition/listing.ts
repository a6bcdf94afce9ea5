// Holds the values of a gauge that is computed for a single scrape.
import { assert } from '@streambus/base'
import { type Cell, Gauge } from '../cells.ts'
import type { Definition } from '../definition.ts'
import type { Child } from '../family.ts'
import type { MetricSnapshot } from './snapshot.ts'

/** A placeholder that gives every series its type. The values are in `Listing.values`. */
const GAUGE = new Gauge()

/** The series of a gauge that is computed for a single response, and therefore has no cells. */
export class Listing implements MetricSnapshot {
  readonly definition: Definition
  readonly series: Child<Cell>[] = []
  readonly values: number[] = []
  readonly exemplars = null

  constructor(definition: Definition) {
    assert(definition.type === 'gauge', `${definition.name}: only gauges are computed for a response`)
    this.definition = definition
  }

  /** `labelValues`: one for each label name. */
  add(labelValues: readonly string[], value: number): void {
    const { name, labels: names } = this.definition
    assert(labelValues.length === names.length, `${name}: one value per label`)
    const labels = Object.fromEntries(names.map((label, at) => [label, labelValues[at] as string]))
    this.series.push({ labels, cell: GAUGE, prefixes: null })
    this.values.push(value)
  }
}
