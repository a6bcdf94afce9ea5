// The JSON form of a dashboard, assembled from the types of Grafana's foundation SDK.
import type * as bargauge from '@grafana/grafana-foundation-sdk/bargauge'
import type * as dashboard from '@grafana/grafana-foundation-sdk/dashboard'
import type * as gauge from '@grafana/grafana-foundation-sdk/gauge'
import type * as heatmap from '@grafana/grafana-foundation-sdk/heatmap'
import type * as logs from '@grafana/grafana-foundation-sdk/logs'
import type * as loki from '@grafana/grafana-foundation-sdk/loki'
import type * as prometheus from '@grafana/grafana-foundation-sdk/prometheus'
import type * as stat from '@grafana/grafana-foundation-sdk/stat'
import type * as statetimeline from '@grafana/grafana-foundation-sdk/statetimeline'
import type * as table from '@grafana/grafana-foundation-sdk/table'
import type * as timeseries from '@grafana/grafana-foundation-sdk/timeseries'

/** Enums become their values. Fields become optional, because Grafana fills in defaults. */
type Json<T> = unknown extends T ? unknown : T extends string ? `${T}` : { [Key in keyof T]?: Json<T[Key]> }

/** The SDK leaves queries, options and custom field settings untyped; the panel type determines them. */
type PanelOf<Type, Options, Custom = never> = Json<Omit<dashboard.Panel, 'targets' | 'options' | 'fieldConfig'>> & {
  type: Type
  targets: (Json<prometheus.Dataquery> | Json<loki.dataquery>)[]
  options: Json<Options>
  fieldConfig: {
    defaults: Json<Omit<dashboard.FieldConfig, 'custom'>> & { custom?: Json<Custom> }
    overrides: Json<dashboard.FieldConfigSource['overrides']>
  }
}

type Panel =
  | PanelOf<'timeseries', timeseries.Options, timeseries.FieldConfig>
  | PanelOf<'stat', stat.Options>
  | PanelOf<'gauge', gauge.Options>
  | PanelOf<'bargauge', bargauge.Options>
  | PanelOf<'table', table.Options, table.FieldConfig>
  | PanelOf<'heatmap', heatmap.Options, heatmap.FieldConfig>
  | PanelOf<'state-timeline', statetimeline.Options, statetimeline.FieldConfig>
  | PanelOf<'logs', logs.Options>

type Row = Json<Omit<dashboard.RowPanel, 'panels'>> & { type: 'row'; panels: Panel[] }

export type SdkDashboard = Json<Omit<dashboard.Dashboard, 'panels'>> & { panels: (Panel | Row)[] }
