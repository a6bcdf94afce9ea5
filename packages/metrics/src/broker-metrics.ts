// All metrics of one broker: collects computed values before a scrape, and renders and caches the response.
import { type Clock, unreachable } from '@streambus/base'
import { buckets } from './buckets.ts'
import { type Cells, catalogue, type MetricKey } from './catalogue.ts'
import { type Cell, Counter, disableCell, Gauge, Histogram, Summary } from './cells.ts'
import type { Definition } from './definition.ts'
import { type MetricSnapshot, type Selection, Snapshots } from './exposition/snapshot.ts'
import { CONTENT_TYPES, type Format, negotiate, writeSnapshot } from './exposition/write.ts'
import { Family } from './family.ts'

/** The lines rendered per event loop turn. They take 0.6 ms, or 5 ms if their label strings are not cached yet. */
const LINES_PER_TURN = 2_500

/** The values of one scrape, with their text in each format that has been requested. */
interface Scrape {
  readonly takenMs: number
  readonly metrics: readonly MetricSnapshot[]
  readonly texts: Map<Format, Promise<readonly string[]>>
}

/** The metrics of one broker. Brokers in one process have one each and share nothing. */
export class BrokerMetrics {
  /** The content type of the default format of `render`. */
  readonly contentType = CONTENT_TYPES.text
  readonly cells: Cells
  /** If false, all metrics stay at zero, and callers should not register collectors. */
  readonly isEnabled: boolean
  readonly #clock: Clock | null
  readonly #snapshots: Snapshots
  readonly #beforeCollectHooks: (() => Promise<void>)[] = []
  readonly #collectors: (() => void)[] = []
  #servesCompatMetrics: () => boolean = () => true
  #servesUnusedSeries: () => boolean = () => false
  #extraMetrics: (() => Promise<readonly MetricSnapshot[]>) | null = null
  #pendingScrape: Promise<Scrape> | null = null
  #pendingRefresh: Promise<void> | null = null
  #cacheMs: () => number = () => 0
  /** The last scrape, which is reused for the time given to `cacheFor`. */
  #cachedScrape: Scrape | null = null

  /** With a clock, long scrapes are rendered over several event loop turns. */
  constructor(clock: Clock | null = null, isEnabled = true) {
    this.isEnabled = isEnabled
    this.cells = createCells(isEnabled)
    this.#clock = clock
    this.#snapshots = new Snapshots(this.cells)
  }

  /** `isServed` decides at each scrape whether the compatibility metric names are included. */
  serveCompatibility(isServed: () => boolean): void {
    this.#servesCompatMetrics = isServed
  }

  /** `isServed` decides at each scrape whether the series of unused APIs and features are included, at zero. */
  serveUnused(isServed: () => boolean): void {
    this.#servesUnusedSeries = isServed
  }

  /** `compute` returns metrics that are not in the catalogue, which each scrape appends. */
  serveExtra(compute: () => Promise<readonly MetricSnapshot[]>): void {
    this.#extraMetrics = compute
  }

  /** `cacheMs` returns how long `expose` reuses a scrape. Caching requires a clock. */
  cacheFor(cacheMs: () => number): void {
    this.#cacheMs = cacheMs
  }

  /**
   * Registers a collector, which sets computed gauges before each render. All collectors run in one event loop turn, so
   * their values are consistent. A collector must not throw or block.
   */
  beforeRender(collect: () => void): void {
    this.#collectors.push(collect)
  }

  /** Registers asynchronous work that completes before the collectors of each render run. */
  beforeCollect(prepare: () => Promise<void>): void {
    this.#beforeCollectHooks.push(prepare)
  }

  /**
   * Renders a scrape in the format that the `Accept` header prefers. The text is split into pieces, because sending 4
   * MB at once blocks the event loop for 10 ms. Within the cache time, all callers get the same values, and for the
   * same format the same array.
   */
  async expose(
    accept: string | undefined
  ): Promise<{ readonly contentType: string; readonly pieces: readonly string[] }> {
    const format = negotiate(accept)
    const pieces = (await this.#cachedPieces(format)) ?? (await this.#renderPieces(format))
    return { contentType: CONTENT_TYPES[format], pieces }
  }

  /** The text of one scrape. Calls made while a scrape is being collected or rendered get the same values. */
  async render(format: Format = 'text'): Promise<string> {
    return (await this.#renderPieces(format)).join('')
  }

  /** A snapshot of all metrics, for callers that format it themselves. Concurrent callers share one snapshot. */
  async snapshot(): Promise<readonly MetricSnapshot[]> {
    this.#pendingScrape ??= this.#collectScrape()
    const pendingScrape = this.#pendingScrape
    try {
      return (await pendingScrape).metrics
    } finally {
      if (this.#pendingScrape === pendingScrape) this.#pendingScrape = null
    }
  }

  async #cachedPieces(format: Format): Promise<readonly string[] | null> {
    const cachedScrape = this.#cachedScrape
    if (cachedScrape === null || this.#clock === null) return null
    if (this.#clock.monotonicMs() - cachedScrape.takenMs < this.#cacheMs()) return this.#textOf(cachedScrape, format)
    this.#cachedScrape = null
    return null
  }

  #textOf({ metrics, texts }: Scrape, format: Format): Promise<readonly string[]> {
    let text = texts.get(format)
    if (text === undefined) texts.set(format, (text = this.#write(metrics, format)))
    return text
  }

  async #renderPieces(format: Format): Promise<readonly string[]> {
    const startedMs = this.#clock?.monotonicMs() ?? 0
    this.#pendingScrape ??= this.#collectScrape()
    const pendingScrape = this.#pendingScrape
    let pieces: readonly string[]
    try {
      const scrape = await pendingScrape
      this.#cachedScrape = this.#cacheMs() > 0 ? scrape : null
      pieces = await this.#textOf(scrape, format)
    } finally {
      if (this.#pendingScrape === pendingScrape) this.#pendingScrape = null
    }
    if (this.#clock !== null) {
      this.cells.metricsRender.child(format).observe((this.#clock.monotonicMs() - startedMs) / 1000)
    }
    return pieces
  }

  /** Updates the computed gauges without rendering, for callers that read the metric objects in `cells` directly. */
  collect(): void {
    for (const collect of this.#collectors) collect()
    this.#countDroppedSeries()
  }

  /** Runs the `beforeCollect` work and then `collect`, as a scrape does. Concurrent callers share one run. */
  refresh(): Promise<void> {
    this.#pendingRefresh ??= this.#refresh().finally(() => {
      this.#pendingRefresh = null
    })
    return this.#pendingRefresh
  }

  /** The number of series that a scrape would have now, including those whose value is unknown. */
  seriesCount(): number {
    return this.#snapshots.countLines(this.#selection())
  }

  #selection(): Selection {
    return { withCompatibility: this.#servesCompatMetrics(), withUnused: this.#servesUnusedSeries() }
  }

  async #refresh(): Promise<void> {
    if (this.#beforeCollectHooks.length > 0) await this.#runHooks()
    this.collect()
  }

  async #runHooks(): Promise<void> {
    const startedMs = this.#clock?.monotonicMs() ?? 0
    await Promise.all(this.#beforeCollectHooks.map(prepare => prepare()))
    // Run the collectors in the next event loop turn, because the last `beforeCollect` hook has used part of this one.
    if (this.#clock !== null && this.#clock.monotonicMs() > startedMs) await nextTurn(this.#clock)
  }

  async #collectScrape(): Promise<Scrape> {
    const [extraMetrics = []] = await Promise.all([this.#extraMetrics?.(), this.refresh()])
    const takenMs = this.#clock?.monotonicMs() ?? 0
    const metrics = this.#snapshots.take(this.#selection(), this.cells.metricsSeries)
    return { takenMs, metrics: [...metrics, ...extraMetrics], texts: new Map() }
  }

  async #write(metrics: readonly MetricSnapshot[], format: Format): Promise<readonly string[]> {
    const clock = this.#clock
    const pieces: string[] = []
    for (const piece of writeSnapshot(metrics, format, LINES_PER_TURN)) {
      if (clock !== null && pieces.length > 0) await nextTurn(clock)
      pieces.push(piece)
    }
    return pieces
  }

  #countDroppedSeries(): void {
    const { metricsSeriesDropped } = this.cells
    for (const { definition, holder } of this.#allMetrics()) {
      if (!(holder instanceof Family) || holder.droppedCount === 0) continue
      metricsSeriesDropped.child(definition.name).value = holder.droppedCount
    }
  }

  *#allMetrics(): Generator<{ readonly definition: Definition; readonly holder: Cell | Family<Cell> }> {
    for (const [key, definition] of Object.entries(catalogue)) {
      yield { definition, holder: this.cells[key as MetricKey] }
    }
  }
}

function nextTurn(clock: Clock): Promise<void> {
  return new Promise(resolve => void clock.after(0, resolve))
}

export function createBrokerMetrics(clock: Clock | null = null, isEnabled = true): BrokerMetrics {
  return new BrokerMetrics(clock, isEnabled)
}

function createCells(isEnabled: boolean): Cells {
  const create = isEnabled ? createCell : (definition: Definition): Cell => disableCell(createCell(definition))
  const entries = Object.entries(catalogue).map(([key, definition]) => [key, createMetric(definition, create)])
  // The cast is safe: like the type `Cells`, `createMetric` uses a Family exactly for the metrics with labels.
  return Object.fromEntries(entries) as Cells
}

function createMetric(definition: Definition, create: (definition: Definition) => Cell): Cell | Family<Cell> {
  return definition.labels.length === 0
    ? create(definition)
    : new Family(definition.labels, () => create(definition), definition.childrenMax ?? limitOf(definition))
}

/** Per-topic and per-partition families have no limit here: the broker limits them according to its settings. */
function limitOf({ cardinality }: Definition): number | undefined {
  return cardinality === 'T' || cardinality === 'P' ? Number.POSITIVE_INFINITY : undefined
}

function createCell({ type, buckets: bucketSet }: Definition): Cell {
  switch (type) {
    case 'counter':
      return new Counter()
    case 'gauge':
      return new Gauge()
    case 'histogram':
      return new Histogram(bucketSet === null ? [] : buckets[bucketSet])
    case 'summary':
      return new Summary()
    default:
      return unreachable(type)
  }
}

/** The kinds of series that share the `metrics.series.max` limit, highest priority first. */
const SERIES_KINDS = ['queues', 'groups', 'partitions'] as const
export type SeriesUser = (typeof SERIES_KINDS)[number]

/**
 * Divides `metrics.series.max` among queue, group and partition series. Before a scrape, the collector of each kind
 * gets its limit from `roomFor` and reports its series count to `serve`. A kind's limit ignores the series of lower
 * priority, which get only what remains.
 */
export class SeriesBudget {
  readonly #metrics: BrokerMetrics
  readonly #seriesMax: () => number
  readonly #seriesCounts = new Map<SeriesUser, number>()

  constructor(metrics: BrokerMetrics, seriesMax: () => number) {
    this.#metrics = metrics
    this.#seriesMax = seriesMax
  }

  /** The number of series that this kind may have. Negative if the other series already exceed the limit. */
  roomFor(kind: SeriesUser): number {
    let allowance = this.#seriesMax() - this.#metrics.seriesCount()
    for (const each of SERIES_KINDS.slice(SERIES_KINDS.indexOf(kind))) allowance += this.#seriesCounts.get(each) ?? 0
    return allowance
  }

  /** Records how many series this kind has now. */
  serve(kind: SeriesUser, seriesCount: number): void {
    this.#seriesCounts.set(kind, seriesCount)
  }
}
