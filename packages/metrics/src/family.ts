// The series of one labelled metric. Label sets beyond a limit are aggregated under `__other__`.
import { assert } from '@streambus/base'

/** The label value for series beyond a family's limit, which keeps sums correct. */
export const OVERFLOW_LABEL = '__other__'

const CHILDREN_MAX = 500

/** A tuple of label values as long as the tuple of label names. */
export type LabelValues<Labels extends readonly string[]> = { readonly [Index in keyof Labels]: string }

export interface Child<Cell> {
  readonly labels: Readonly<Record<string, string>>
  readonly cell: Cell
  /** The cached name and labels of each output line of this series; null before its first scrape. */
  prefixes: readonly string[] | null
}

/**
 * A metric with labels, which has one child per label set. `child` is too slow for hot paths, so callers keep its
 * result. The number of children is limited, because label values may come from clients.
 */
export class Family<Cell, Labels extends readonly string[] = readonly string[]> {
  readonly #labelNames: Labels
  readonly #create: () => Cell
  readonly #childrenMax: number
  #children = new Map<string, Child<Cell>>()
  #droppedCount = 0

  constructor(labelNames: Labels, create: () => Cell, childrenMax = CHILDREN_MAX) {
    assert(labelNames.length > 0, 'a metric without labels is a bare cell')
    this.#labelNames = labelNames
    this.#create = create
    this.#childrenMax = childrenMax
  }

  /**
   * Returns the series with these label values, creating it if needed. A full family returns its `__other__` series.
   */
  child(...values: LabelValues<Labels>): Cell {
    const key = JSON.stringify(values)
    const existingChild = this.#children.get(key)
    if (existingChild !== undefined) return existingChild.cell
    if (this.#children.size < this.#childrenMax) return this.#add(key, values)
    this.#droppedCount++
    return this.#overflowCell()
  }

  /**
   * Removes the series whose first label is `labelValue`. `add` merges each into the `__other__` series, so that the
   * family's sum does not change.
   */
  evict(labelValue: string, add: (into: Cell, from: Cell) => void): void {
    const [name = ''] = this.#labelNames
    for (const [key, { labels, cell }] of this.#children) {
      if (labels[name] !== labelValue || labelValue === OVERFLOW_LABEL) continue
      this.#children.delete(key)
      add(this.#overflowCell(), cell)
    }
  }

  /** Removes all children. Use it only for gauges that each scrape rebuilds: a counter would seem to reset. */
  clear(): void {
    this.#children.clear()
  }

  remove(...values: LabelValues<Labels>): void {
    this.#children.delete(JSON.stringify(values))
  }

  removeWhere(shouldRemove: (labels: Readonly<Record<string, string>>) => boolean): void {
    for (const [key, { labels }] of this.#children) if (shouldRemove(labels)) this.#children.delete(key)
  }

  /** Creates an empty copy, which can be filled over several event loop turns while this family is served. */
  blank(childrenMax = this.#childrenMax): Family<Cell, Labels> {
    return new Family(this.#labelNames, this.#create, childrenMax)
  }

  /** Replaces this family's children with those of `blank`, which must not be used afterwards. */
  become(blank: Family<Cell, Labels>): void {
    this.#children = blank.#children
    this.#droppedCount += blank.#droppedCount
  }

  /** How many times a label set was aggregated into the `__other__` series. Never decreases. */
  get droppedCount(): number {
    return this.#droppedCount
  }

  /** Adds to `droppedCount`, for callers that apply a series limit themselves. */
  noteDropped(count: number): void {
    this.#droppedCount += count
  }

  children(): IterableIterator<Child<Cell>> {
    return this.#children.values()
  }

  get size(): number {
    return this.#children.size
  }

  #overflowCell(): Cell {
    const overflow = this.#labelNames.map(() => OVERFLOW_LABEL)
    const key = JSON.stringify(overflow)
    return this.#children.get(key)?.cell ?? this.#add(key, overflow)
  }

  #add(key: string, values: readonly string[]): Cell {
    assert(values.length === this.#labelNames.length, 'one value per label name')
    const labels = Object.fromEntries(this.#labelNames.map((name, index) => [name, values[index] as string]))
    const child: Child<Cell> = { labels, cell: this.#create(), prefixes: null }
    this.#children.set(key, child)
    return child.cell
  }
}
