// Parses Prometheus' text format, and computes rates and quantiles from two scrapes.

/** One line of a metric: its labels and its value. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

/** Samples by metric name. */
export type Scrape = ReadonlyMap<string, readonly Sample[]>

const SAMPLE_PATTERN = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})?[ \t]+(\S+)/
const LABEL_PATTERN = /([a-zA-Z_]\w*)="((?:\\.|[^"\\])*)"/g
const ESCAPES: Readonly<Record<string, string>> = { '\\\\': '\\', '\\"': '"', '\\n': '\n' }

/** Parses Prometheus text format 0.0.4, skipping comments and invalid lines. */
export function parseExposition(text: string): Scrape {
  const scrape = new Map<string, Sample[]>()
  for (const line of text.split('\n')) {
    const match = line.startsWith('#') ? null : SAMPLE_PATTERN.exec(line)
    if (match === null) continue
    const [, name = '', labels = '', value = ''] = match
    const sample = { labels: parseLabels(labels), value: parseValue(value) }
    const samples = scrape.get(name)
    if (samples === undefined) scrape.set(name, [sample])
    else samples.push(sample)
  }
  return scrape
}

function parseLabels(text: string): Record<string, string> {
  const labels: Record<string, string> = {}
  for (const [, name = '', value = ''] of text.matchAll(LABEL_PATTERN)) {
    labels[name] = value.replace(/\\[\\"n]/g, escape => ESCAPES[escape] ?? escape)
  }
  return labels
}

function parseValue(text: string): number {
  if (text === '+Inf') return Number.POSITIVE_INFINITY
  return text === '-Inf' ? Number.NEGATIVE_INFINITY : Number(text)
}

export interface TimedScrape {
  readonly atMs: number
  readonly scrape: Scrape
}

/** Two scrapes of one broker, one after the other. */
export interface ScrapeInterval {
  readonly before: TimedScrape
  readonly after: TimedScrape
}

/** Selects a metric's samples by label. */
export type LabelFilter = (labels: Sample['labels']) => boolean

const MATCH_ALL: LabelFilter = () => true

/** The sum of a gauge's samples; null if there are none. */
export function gauge({ scrape }: TimedScrape, name: string, labelFilter = MATCH_ALL): number | null {
  const samples = (scrape.get(name) ?? []).filter(({ labels }) => labelFilter(labels))
  return samples.length === 0 ? null : samples.reduce((sum, { value }) => sum + value, 0)
}

/** A counter's increase per second, allowing for a reset. Null if the counter is absent. */
export function rate({ before, after }: ScrapeInterval, name: string, labelFilter = MATCH_ALL): number | null {
  const currentValue = gauge(after, name, labelFilter)
  const previousValue = gauge(before, name, labelFilter) ?? 0
  const seconds = (after.atMs - before.atMs) / 1000
  if (currentValue === null || seconds <= 0) return null
  return (currentValue < previousValue ? currentValue : currentValue - previousValue) / seconds
}

/**
 * A histogram's quantile over the interval, interpolated like Prometheus' histogram_quantile and capped at the largest
 * bound. Null if nothing was observed.
 */
export function quantile(interval: ScrapeInterval, name: string, share: number): number | null {
  const buckets = bucketIncreases(interval, `${name}_bucket`)
  const total = buckets.at(-1)?.count ?? 0
  if (total <= 0) return null
  const rank = share * total
  let previousBucket = { bound: 0, count: 0 }
  for (const { bound, count } of buckets) {
    if (count >= rank) {
      if (!Number.isFinite(bound)) return previousBucket.bound
      const bucketCount = count - previousBucket.count
      return bucketCount === 0
        ? bound
        : previousBucket.bound + ((bound - previousBucket.bound) * (rank - previousBucket.count)) / bucketCount
    }
    previousBucket = { bound, count }
  }
  return previousBucket.bound
}

/** The increase of each cumulative histogram bucket, sorted by upper bound. */
function bucketIncreases({ before, after }: ScrapeInterval, name: string): { bound: number; count: number }[] {
  const previousCounts = countsByBound(before.scrape.get(name) ?? [])
  const currentCounts = countsByBound(after.scrape.get(name) ?? [])
  const isReset =
    (currentCounts.get(Number.POSITIVE_INFINITY) ?? 0) < (previousCounts.get(Number.POSITIVE_INFINITY) ?? 0)
  return [...currentCounts]
    .map(([bound, count]) => ({ bound, count: isReset ? count : count - (previousCounts.get(bound) ?? 0) }))
    .sort((a, b) => a.bound - b.bound)
}

function countsByBound(samples: readonly Sample[]): Map<number, number> {
  const counts = new Map<number, number>()
  for (const { labels, value } of samples) {
    const bound = labels['le'] === '+Inf' ? Number.POSITIVE_INFINITY : Number(labels['le'])
    counts.set(bound, (counts.get(bound) ?? 0) + value)
  }
  return counts
}
