// The selection menus at the top of a dashboard, such as broker, topic and consumer group.
import { type Definition, catalogue as m } from '@streambus/metrics'
import { CLUSTER, TARGETS } from './expr.ts'
import type { DataSourceRef, Variable } from './grafana/model.ts'
import { LOKI } from './log-panels.ts'
import { PROMETHEUS } from './panel.ts'

const ALL = { selected: true, text: ['All'], value: ['$__all'] } as const

/** The data source selector. It has no saved value, so Grafana picks the default or the first of its type. */
export function sourceVariable(name: string, kind: 'prometheus' | 'loki'): Variable {
  return {
    name,
    label: kind === 'prometheus' ? 'Data source' : 'Loki data source',
    description: kind === 'prometheus' ? 'Prometheus that scrapes the brokers.' : 'Loki that stores the broker logs.',
    type: 'datasource',
    query: kind,
    current: {},
    hide: 0,
    includeAll: false,
    multi: false,
    options: [],
    refresh: 1,
    regex: '',
    skipUrlSync: false
  }
}

interface QueryVariable {
  readonly name: string
  readonly description: string
  readonly query: string
  /** The regular expression for "All". Default: the union of the options. */
  readonly allValue?: string
}

function queryVariable(
  { name, description, query, allValue }: QueryVariable,
  datasource: DataSourceRef = PROMETHEUS
): Variable {
  return {
    name,
    label: name,
    description,
    type: 'query',
    datasource,
    definition: query,
    query: { qryType: 1, query, refId: `variable-${name}` },
    ...(allValue === undefined ? {} : { allValue }),
    current: ALL,
    hide: 0,
    includeAll: true,
    multi: true,
    options: [],
    // Refreshes on a time range change, so that stale values disappear.
    refresh: 2,
    regex: '',
    skipUrlSync: false,
    sort: 1
  }
}

const JOB = 'job=~"$job"'

/** `label` is checked against the metric's own by the compiler. */
function labelValues<Labels extends readonly string[]>(
  metric: Definition<'counter' | 'gauge', Labels>,
  label: Labels[number],
  where: string
): string {
  return `label_values(${metric.name}{${where}}, ${label})`
}

const EVERYTHING = { allValue: '.+' } as const

/**
 * "All" must not match other jobs, which also have `up` and process metrics. The options come from `up`, the only
 * series of a broker that is down.
 */
export const job = queryVariable({
  name: 'job',
  description: 'Prometheus jobs whose name starts with streambus.',
  query: 'label_values(up{job=~"streambus.*"}, job)'
})

/** Single-valued: cluster-wide gauges and groups of the same name cannot be aggregated over several clusters. */
function clusterVariable(name: string, where: string): Variable {
  const description = `The ${name} label of the scrape targets. Empty if they have none.`
  const query = `label_values(up{${where}}, ${name})`
  return { ...queryVariable({ name, description, query }), current: {}, includeAll: false, multi: false }
}

export const cluster = clusterVariable('cluster', JOB)
export const namespace = clusterVariable('namespace', `${JOB},cluster="$cluster"`)

export const instance = queryVariable({
  ...EVERYTHING,
  name: 'instance',
  description: 'Brokers, by scrape target. Per-group panels ignore this selection.',
  query: `label_values(up{${CLUSTER}}, instance)`
})

export const group = queryVariable({
  ...EVERYTHING,
  name: 'group',
  description: 'Consumer groups.',
  query: labelValues(m.consumerGroupInfo, 'group', CLUSTER)
})

export const shareGroup = queryVariable({
  ...EVERYTHING,
  name: 'group',
  description: 'Share groups.',
  query: labelValues(m.queueWorkers, 'group', CLUSTER)
})

/** The topics for which the selected groups have offsets. */
export const groupTopic = queryVariable({
  ...EVERYTHING,
  name: 'topic',
  description: 'Topics that the selected groups consume.',
  query: labelValues(m.consumerGroupTopicLag, 'topic', `${CLUSTER},group=~"$group"`)
})

export const topic = queryVariable({
  ...EVERYTHING,
  name: 'topic',
  description: 'Topics within the series limit; the rest are aggregated under __other__.',
  query: labelValues(m.topicPartitions, 'topic', TARGETS)
})

/** A variable with fixed options. */
export function customVariable(name: string, description: string, values: readonly string[]): Variable {
  const [first = ''] = values
  return {
    name,
    label: name,
    description,
    type: 'custom',
    query: values.join(','),
    current: { selected: true, text: first, value: first },
    hide: 0,
    includeAll: false,
    multi: false,
    options: values.map((value, index) => ({ selected: index === 0, text: value, value })),
    skipUrlSync: false
  }
}

export function textVariable(name: string, label: string, description: string, value = ''): Variable {
  return {
    name,
    label,
    description,
    type: 'textbox',
    query: value,
    current: { selected: false, text: value, value },
    hide: 0,
    options: [{ selected: true, text: value, value }],
    skipUrlSync: false
  }
}

/** A label of the streams in Loki. */
export function lokiLabel(name: string, label: string, description: string): Variable {
  const stream = '{service="streambus"}'
  return {
    ...queryVariable({ name, description, query: '' }, LOKI),
    definition: '',
    query: { label, refId: `variable-${name}`, stream, type: 1 },
    // Also matches streams without the label.
    allValue: '.*'
  }
}
