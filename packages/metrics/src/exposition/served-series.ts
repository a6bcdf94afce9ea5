// Selects the series of a scrape: leaves out those that were never used, and those whose value is unknown.
import { type Cells, catalogue, type MetricKey } from '../catalogue.ts'
import type { Cell } from '../cells.ts'
import type { Definition } from '../definition.ts'
import { type Child, Family } from '../family.ts'

const PER_API_KEYS = (Object.keys(catalogue) as MetricKey[]).filter(key => catalogue[key].appears === 'withApi')

/**
 * Applies `Definition.appears`. It reads the values at a scrape, so updating a metric costs nothing extra. The first
 * series of each metric counts as used, so that a query for the metric's name has a result.
 */
export class UsedSeries {
  readonly #cells: Cells
  /** Never shrinks, so a gauge that returns to zero keeps its series. */
  readonly #usedApis = new Set<string | undefined>()

  constructor(cells: Cells) {
    this.#cells = cells
  }

  /** Looks for APIs that have been used since the last call. */
  update(): void {
    for (const key of PER_API_KEYS) {
      const metric: Cell | Family<Cell> = this.#cells[key]
      if (!(metric instanceof Family)) continue
      for (const { labels } of [...metric.children()].filter(isFirstOrNonZero)) this.#usedApis.add(labels['api'])
    }
  }

  of({ appears }: Definition, family: Family<Cell>): readonly Child<Cell>[] {
    const children = [...family.children()]
    if (appears === 'atOnce') return children
    return children.filter(
      appears === 'withValue' ? isFirstOrNonZero : ({ labels }) => this.#usedApis.has(labels['api'])
    )
  }
}

function isFirstOrNonZero({ cell }: Child<Cell>, index: number): boolean {
  return index === 0 || ('value' in cell ? cell.value : cell.count) !== 0
}

/** A collector sets NaN while a value is unknown. The series is then absent: one NaN makes a sum over brokers NaN. */
export function isUnknown({ cell }: Child<Cell>): boolean {
  return 'value' in cell && Number.isNaN(cell.value)
}
