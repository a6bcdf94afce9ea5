import { buckets, catalogue } from '@streambus/metrics'
import { describe, expect, test } from 'vitest'
import {
  type AlertRule,
  namesIn,
  parsePromql,
  resultLabels,
  seriesOf,
  walk,
  withRecorded
} from '../../../tools/promql/index.ts'
import { alertProblems, recordProblems } from './rule-problems.ts'
import { context, rules, starterRules } from './shipped.ts'

const GRAFANA = '{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/'

test('every alert queries existing metrics, and has its annotations, a runbook and unit tests', () => {
  expect(rules.alerts.flatMap(rule => alertProblems(rule, context))).toEqual([])
})

test('every recording rule queries existing metrics, and is tested', () => {
  expect(rules.records.flatMap(rule => recordProblems(rule, context))).toEqual([])
})

test('no rule mixes the series of two clusters', () => {
  const identity = ['job', 'cluster', 'namespace']
  const mixing = [...rules.alerts, ...rules.records, ...starterRules.alerts].filter(({ expr }) => {
    if (![...namesIn(expr)].some(name => name.includes('streambus_'))) return false
    return [...walk(parsePromql(expr))].some(node => {
      if (node.kind === 'aggregation') return identity.some(label => !resultLabels(node, context.known).has(label))
      if (node.kind !== 'binary' || node.matching === null) return false
      const { kind, labels } = node.matching
      // Objectives and policies are constants without target labels.
      const isShared = !resultLabels(node.right, context.known).has('job')
      return !isShared && identity.some(label => labels.includes(label) !== (kind === 'on'))
    })
  })
  expect(mixing.map(({ expr }) => expr)).toEqual([])
})

test('every runbook belongs to an alert', () => {
  const alerts = new Set(rules.alerts.map(({ alert }) => alert))
  expect([...context.runbooks].filter(name => !alerts.has(name))).toEqual([])
})

describe('the check fails', () => {
  const alert = (change: Partial<AlertRule>): string[] => {
    const rule = rules.alerts.find(({ alert: name }) => name === 'ConnectionsNearLimit') as AlertRule
    return alertProblems({ ...rule, ...change }, context)
  }

  test('not for the alert as it is', () => {
    expect(alert({})).toEqual([])
  })

  test('when a metric is renamed', () => {
    const renamed = Object.values(catalogue).map(definition => {
      return definition.name === 'streambus_connections_active'
        ? { ...definition, name: 'streambus_conns' }
        : definition
    })
    const known = withRecorded(seriesOf(renamed, buckets), rules.records)
    expect(rules.alerts.flatMap(rule => alertProblems(rule, { ...context, known }))).toContain(
      'ConnectionsNearLimit: there is no metric streambus_connections_active'
    )
  })

  test('when a metric loses a label that a text names', () => {
    const without = Object.values(catalogue).map(definition => {
      return definition.name.startsWith('streambus_connections_') ? { ...definition, labels: [] } : definition
    })
    const known = withRecorded(seriesOf(without, buckets), rules.records)
    expect(rules.alerts.flatMap(rule => alertProblems(rule, { ...context, known }))).toContain(
      'ConnectionsNearLimit: its text has {{ $labels.listener }}, its result has not'
    )
  })

  test.each<[what: string, url: string, problem: string]>([
    ['leads nowhere', `${GRAFANA}streambus-none`, `dashboard_url is ${GRAFANA} and the uid`],
    ['is not there', '', `dashboard_url is ${GRAFANA} and the uid`],
    ['shows something else', `${GRAFANA}streambus-consumers`, 'shows its metrics'],
    [
      'is not about this broker',
      `${GRAFANA}streambus-performance?var-job={{ $labels.job | urlquery }}`,
      'dashboard_url ends with ?var-job={{ $labels.job | urlquery }}&var-instance={{ $labels.instance | urlquery }}&var-cluster='
    ],
    [
      'says what the dashboard cannot be asked for',
      `${GRAFANA}streambus-performance?var-job={{ $labels.job | urlquery }}&var-instance={{ $labels.instance | urlquery }}&var-listener={{ $labels.listener | urlquery }}`,
      'dashboard_url ends with ?var-job='
    ]
  ])('when the link to its dashboard %s', (_, url, problem) => {
    const { annotations = {} } = rules.alerts.find(({ alert: name }) => name === 'ConnectionsNearLimit') ?? {}
    expect(alert({ annotations: { ...annotations, dashboard_url: url } }).join('\n')).toContain(problem)
  })

  test.each<[what: string, change: Partial<AlertRule>, problem: string]>([
    ['the runbook', { alert: 'Other' }, 'Other: there is no docs/runbooks/Other.md'],
    ['the unit test', { labels: { severity: 'info', component: 'x' } }, 'no unit test sees it fire as info'],
    ['the severity', { labels: { component: 'network' } }, 'severity is critical, warning or info'],
    ['the component', { labels: { severity: 'warning' } }, 'no component'],
    ['for', { for: null }, 'no for (0m where one event counts)'],
    ['the text', { annotations: {} }, 'no description'],
    ['a first step', { annotations: { description: 'Something is wrong.' } }, 'no first step'],
    ['the condition', { expr: 'streambus_connections_active' }, 'compares nothing: it fires for every series'],
    ['the syntax', { expr: 'rate(up' }, 'syntax error at position 7']
  ])('without %s', (_, change, problem) => {
    expect(alert(change).join('\n')).toContain(problem)
  })

  test('when a lag alert depends on the broker', () => {
    const rule = rules.alerts.find(({ alert: name }) => name === 'HighConsumerLag') as AlertRule
    expect(alertProblems({ ...rule, expr: 'streambus_consumer_group_lag > 10000' }, context)).toContain(
      'HighConsumerLag: instance is part of its identity'
    )
  })

  test('when a recording rule has no unit test, or a malformed name', () => {
    expect(recordProblems({ record: 'some_name', expr: 'up', labels: {} }, context)).toEqual([
      'some_name: a name is level:metric:operation',
      'some_name: no unit test asks for it'
    ])
  })
})
