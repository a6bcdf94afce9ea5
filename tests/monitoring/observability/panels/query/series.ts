// Types for the results of dashboard queries.
export interface Series {
  readonly labels: Readonly<Record<string, string>>
  /** One point for an instant query. Values may be NaN or infinite. */
  readonly points: readonly (readonly [atMs: number, value: number])[]
}

export interface QueryResult {
  readonly series: readonly Series[]
}

export interface Range {
  readonly fromMs: number
  readonly toMs: number
  readonly stepMs: number
}

/** Prometheus, or a fake. Rejects with the error message of the server. */
export interface DataSource {
  range(expr: string, range: Range): Promise<QueryResult>
  instant(expr: string, range: Range): Promise<QueryResult>
  labelValues(selector: string, label: string): Promise<readonly string[]>
}
