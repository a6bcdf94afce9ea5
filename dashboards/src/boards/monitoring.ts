// The Monitoring dashboard: whether scrapes, alert rules and notifications work.
import type { Board } from '../board.ts'
import { type Expr, nonZero, ofPrometheus, RATE_INTERVAL } from '../expr.ts'
import { section } from '../layout.ts'
import { stat, stateTimeline, table, timeseries } from '../panels.ts'
import { mapping } from '../thresholds.ts'

// These panels cover all jobs and ignore the variables. They need Prometheus to scrape itself and Alertmanager.

const UP = mapping({ 0: ['down', 'red'], 1: ['up', 'green'] })
const SELF = 'Prometheus must scrape itself.'

function perSecond(counter: string): string {
  return `rate(${counter}[${RATE_INTERVAL}])`
}

/** Alertmanager exports a series for every receiver type, used or not. */
function byIntegration(counter: string): Expr<'integration'> {
  return nonZero(ofPrometheus(`sum by (integration) (${perSecond(counter)})`, { labels: ['integration'] }))
}

const targets = section('Scrapes', [
  stateTimeline('Targets', {
    description: 'Every scrape target of this Prometheus.',
    queries: [
      {
        expr: ofPrometheus('max by (job, instance) (up)', { labels: ['job', 'instance'] }),
        legend: '{{job}} {{instance}}'
      }
    ],
    unit: 'none',
    mappings: [UP],
    limits: 'plain'
  }),
  timeseries('Scrape Duration', {
    description: 'A scrape fails at scrape_timeout, 10 s by default.',
    queries: [{ expr: ofPrometheus('max by (job) (scrape_duration_seconds)', { labels: ['job'], unit: 's' }) }],
    width: 6
  }),
  timeseries('Samples per Scrape', {
    description: 'How many series each job has.',
    queries: [{ expr: ofPrometheus('sum by (job) (scrape_samples_scraped)', { labels: ['job'] }) }],
    width: 6
  })
])

const rules = section('Rules and alerts', [
  timeseries('Rule Evaluation Time', {
    description: `Last evaluation of each rule group. Evaluations are skipped if it exceeds the group's interval. ${SELF}`,
    queries: [
      {
        expr: ofPrometheus('topk(10, max by (rule_group) (prometheus_rule_group_last_duration_seconds))', {
          labels: ['rule_group'],
          unit: 's'
        })
      }
    ],
    legend: 'table'
  }),
  timeseries('Rule Evaluation Failures', {
    description: `Above 0, some alerts cannot fire. ${SELF}`,
    queries: [
      { expr: ofPrometheus(`sum(${perSecond('prometheus_rule_evaluation_failures_total')})`), legend: 'failed rules' },
      {
        expr: ofPrometheus(`sum(${perSecond('prometheus_rule_group_iterations_missed_total')})`),
        legend: 'missed evaluations'
      }
    ],
    unit: 'cps'
  }),
  table('Firing Alerts', {
    description: 'Includes silenced and inhibited alerts. Watchdog must always be present.',
    queries: [
      {
        expr: ofPrometheus('count by (alertname, severity, component) (ALERTS{alertstate="firing"})', {
          labels: ['alertname', 'severity', 'component']
        })
      }
    ],
    columns: { alertname: 'Alert', severity: 'Severity', component: 'Component', Value: 'Firing' },
    noValue: 'none',
    width: 8
  })
])

const notifications = section('Notifications', [
  stat('Alertmanagers', {
    description: `Alertmanagers that this Prometheus has discovered. At 0 no alert is delivered. ${SELF}`,
    queries: [{ expr: ofPrometheus('max(prometheus_notifications_alertmanagers_discovered)') }],
    unit: 'none',
    limits: { bad: 1, isFloor: true },
    width: 4,
    height: 8
  }),
  timeseries('Dropped Alerts', {
    description: `Alerts that Prometheus could not send to Alertmanager. ${SELF}`,
    queries: [{ expr: ofPrometheus(`sum(${perSecond('prometheus_notifications_dropped_total')})`), legend: 'dropped' }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Failed Notifications', {
    description:
      'Failed deliveries by receiver type. The placeholder receivers always fail. Prometheus must scrape Alertmanager.',
    queries: [{ expr: byIntegration('alertmanager_notifications_failed_total') }],
    unit: 'cps',
    width: 7
  }),
  timeseries('Notifications', {
    description: 'Delivery attempts by receiver type. Prometheus must scrape Alertmanager.',
    queries: [{ expr: byIntegration('alertmanager_notifications_total') }],
    unit: 'cps',
    width: 7
  })
])

export const monitoring: Board = {
  uid: 'streambus-monitoring',
  description: 'The monitoring stack: scrapes, rule evaluation and notifications.',
  variables: [],
  sections: [targets, rules, notifications]
}
