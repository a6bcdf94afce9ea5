// Defines an expected metric value, and compares such values with query results.
export type Labels = Readonly<Record<string, string>>

/** A Prometheus query, simple enough to be evaluated on a metrics page too. */
export interface Query {
  readonly name: string
  readonly labels: Labels
  /**
   * `one` requires exactly one series with these labels. `sum` adds all matching series, and requires at least one.
   * `total` is like `sum` but gives 0 without any, for series that are created on first use.
   */
  readonly of: 'one' | 'sum' | 'total'
}

/** A metric value that the test knows exactly from its own counts. */
export interface Expectation {
  readonly query: Query
  /** Null if the series must not exist. */
  readonly expected: number | null
  /** Where the number comes from, as a sentence. */
  readonly source: string
}

export interface Difference extends Expectation {
  /** The PromQL expression that was sent. */
  readonly expr: string
  /** The actual value: null if there is no series, NaN if there are several. */
  readonly got: number | null
}

/** A sample of Prometheus, or a line of a page of metrics. */
export interface LabelledValue {
  readonly labels: Labels
  readonly value: number
}

/** `brokerLabels` select one broker if Prometheus scrapes several. */
export function exprOf({ name, labels, of }: Query, brokerLabels: Labels = {}): string {
  const matchers = Object.entries({ ...labels, ...brokerLabels }).map(
    ([label, value]) => `${label}=${JSON.stringify(value)}`
  )
  const selector = matchers.length === 0 ? name : `${name}{${matchers.join(',')}}`
  if (of === 'one') return selector
  return of === 'sum' ? `sum(${selector})` : `sum(${selector}) or vector(0)`
}

/** Collects expectations that come from the same source. */
export class Expectations {
  readonly all: Expectation[] = []
  #source = ''

  from(source: string): this {
    this.#source = source
    return this
  }

  /** Expects exactly one series with these labels. It may have other labels too. */
  is(name: string, expected: number | null, labels: Labels = {}): this {
    return this.#add({ name, labels, of: 'one' }, expected)
  }

  sum(name: string, expected: number, labels: Labels = {}): this {
    return this.#add({ name, labels, of: 'sum' }, expected)
  }

  total(name: string, expected: number, labels: Labels = {}): this {
    return this.#add({ name, labels, of: 'total' }, expected)
  }

  #add(query: Query, expected: number | null): this {
    this.all.push({ query, expected, source: this.#source })
    return this
  }
}

/** Returns the expectations that the query results do not match exactly. */
export async function differences(
  expectations: readonly Expectation[],
  runQuery: (expr: string) => Promise<readonly LabelledValue[]> | readonly LabelledValue[],
  brokerLabels: Labels = {}
): Promise<readonly Difference[]> {
  const different: Difference[] = []
  for (const expectation of expectations) {
    const expr = exprOf(expectation.query, brokerLabels)
    const samples = await runQuery(expr)
    const got = samples.length === 1 ? (samples[0]?.value ?? null) : samples.length === 0 ? null : Number.NaN
    if (got !== expectation.expected) different.push({ ...expectation, expr, got })
  }
  return different
}

export function describe({ expr, expected, got, source }: Difference): string {
  const found = got === null ? 'no series' : Number.isNaN(got) ? 'several series' : String(got)
  return `${expr} is ${found}, expected ${expected ?? 'no series'}: ${source}`
}
