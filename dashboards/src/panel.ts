// Builds what all Prometheus panels share: unit, description, legend and queries.
import type { Expr } from './expr.ts'
import type { DataSourceRef, FieldOverride, Link, Panel, Target, Transformation, UnitId } from './grafana/model.ts'

/** A panel without its position. */
export type PanelDraft = Omit<Panel, 'id' | 'gridPos'> & {
  readonly width: number
  readonly height: number
}

export interface Query {
  readonly expr: Expr
  /** A Grafana legend template such as `{{api}}`. Default: the result labels. */
  readonly legend?: string
}

export interface PanelOptions {
  /** Guidance, shown before the help texts of the metrics. */
  readonly description?: string
  readonly queries: readonly Query[]
  /** Default: the unit of the queries, from the catalogue. */
  readonly unit?: UnitId
  /** Columns of 24. */
  readonly width?: number
  /** Rows of 38 pixels. */
  readonly height?: number
  readonly decimals?: number
  readonly noValue?: string
  readonly links?: readonly Link[]
  /** Links from a single series, which can pass on its labels. */
  readonly dataLinks?: readonly Link[]
  readonly overrides?: readonly FieldOverride[]
  readonly transformations?: readonly Transformation[]
  /** Overrides the dashboard's time range, for example '30d'. */
  readonly timeFrom?: string
}

export const PROMETHEUS: DataSourceRef = { type: 'prometheus', uid: '${datasource}' }

/** Throws if the queries have different units. */
export function unitOf(title: string, { unit, queries }: PanelOptions): UnitId {
  if (unit !== undefined) return unit
  const units = new Set(queries.map(({ expr }) => expr.unit ?? 'short'))
  const [first = 'short'] = units
  if (units.size > 1) throw new Error(`panel '${title}' mixes ${[...units].join(' and ')}: give it a unit or split it`)
  return first
}

/** What the panel is for, then the help text of each metric in it. */
function descriptionOf(options: PanelOptions): string {
  const metrics = new Set(options.queries.flatMap(({ expr }) => expr.metrics))
  const helps = [...metrics].map(({ name, help }) => `- \`${name}\`: ${help}`)
  return [...(options.description === undefined ? [] : [options.description]), helps.join('\n')]
    .filter(part => part !== '')
    .join('\n\n')
}

/** The legend template of a query. The default omits `job`. */
export function legendOf({ expr, legend }: Query): string {
  if (legend !== undefined) return legend
  const labels = expr.labels.filter(label => label !== 'job')
  return labels.map(label => `{{${label}}}`).join(' ')
}

type QueryMode = Pick<Target, 'range' | 'instant'> & Partial<Pick<Target, 'format' | 'exemplar'>>

export const RANGE: QueryMode = { range: true, instant: false }
export const INSTANT: QueryMode = { range: false, instant: true }

export function targetsOf({ queries }: PanelOptions, mode: QueryMode): readonly Target[] {
  return queries.map((query, index) => ({
    refId: String.fromCodePoint(65 + index),
    datasource: PROMETHEUS,
    editorMode: 'code',
    expr: query.expr.text,
    legendFormat: legendOf(query),
    ...mode
  }))
}

/** The fields that all panel types share. */
export function common(
  title: string,
  options: PanelOptions,
  size: { readonly width: number; readonly height: number }
) {
  const { links, transformations, timeFrom } = options
  return {
    title,
    description: descriptionOf(options),
    datasource: PROMETHEUS,
    width: options.width ?? size.width,
    height: options.height ?? size.height,
    ...(links === undefined ? {} : { links }),
    ...(transformations === undefined ? {} : { transformations }),
    ...(timeFrom === undefined ? {} : { timeFrom })
  }
}
