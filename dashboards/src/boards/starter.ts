// The Starter dashboard: the open incidents, then traffic, latency and storage. It needs no recording rules.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { type Expr, gauge, max, ofPrometheus, promql, TARGETS } from '../expr.ts'
import { section, sized } from '../layout.ts'
import { CONSOLE, CONSOLE_BUTTON, MENU, to } from '../links.ts'
import { stat, table } from '../panels.ts'
import { mapping } from '../thresholds.ts'
import { textVariable } from '../variables.ts'
import {
  brokerActivity,
  brokerStatus,
  byteThroughput,
  consumeLatency,
  firingAlerts,
  maxTimeLag,
  messageThroughput,
  produceLatency,
  storage
} from './summary.ts'

const SEVERITY = mapping({
  [-1]: ['unknown', 'orange'],
  0: ['no incident', 'green'],
  1: ['warning', 'yellow'],
  2: ['critical', 'red']
})

const age = gauge(m.diagnosisAge)
const controller = gauge(m.raftLeaderId)
const isolated = promql(controller)`${controller} < 0 and on () ${controller} >= 0`

/** The brokers whose diagnosis counts, as in the alert Incident: it is current, and they are not isolated. */
const trusted = promql(age)`${age} < 60 unless on (instance) ${isolated}`

const findings = gauge(m.finding)

/** 2 for each critical incident, and 1 for any other. */
const severity = promql(
  findings
)`(2 * ${gauge(m.finding, { severity: 'critical' })} or ${findings}) and on (instance) ${trusted}`

/** Prefixes the subject with its kind. The cluster has no name, and Grafana would show `noValue` in its empty cell. */
function withSubjectKind<Label extends string>(expr: Expr<Label>): Expr<Label> {
  return promql(expr)`label_join(${expr}, "subject", " ", "subject_kind", "subject")`
}

const targets = ofPrometheus(`max(up{${TARGETS}})`)

const diagnosis = stat('Diagnosis', {
  description: 'The severity of the worst incident. Unknown if no selected broker has a current diagnosis.',
  queries: [{ expr: promql(targets)`${max(severity)} or ${max(trusted)} * 0 or ${targets} * 0 - 1` }],
  unit: 'none',
  mappings: [SEVERITY],
  isFilled: true,
  limits: 'plain',
  noValue: 'no broker',
  dataLinks: [CONSOLE],
  links: to('streambus-cluster')
})

const incidents = table('Incidents', {
  description: 'The problems that the brokers have diagnosed. Select one to open the console, which has its next step.',
  queries: [{ expr: max(withSubjectKind(severity), ['cause', 'subject']) }],
  unit: 'none',
  columns: { Value: 'Severity', cause: 'Cause', subject: 'Subject' },
  sortBy: 'Severity',
  overrides: [
    {
      matcher: { id: 'byName', options: 'Severity' },
      properties: [
        { id: 'mappings', value: [SEVERITY] },
        { id: 'custom.cellOptions', value: { type: 'color-background' } }
      ]
    }
  ],
  noValue: 'none reported',
  dataLinks: [CONSOLE],
  links: to('streambus-cluster')
})

export const starter: Board = {
  uid: 'streambus-starter',
  description: 'Whether anything is wrong, and what: incidents, traffic, latency and storage on one screen.',
  variables: [textVariable('console', 'console', "The URL of a broker's admin port.", 'http://localhost:8080')],
  links: [CONSOLE_BUTTON, MENU],
  sections: [
    section(null, [
      sized(diagnosis, 4, 7),
      sized(incidents, 12, 7),
      sized(brokerStatus, 8, 7),
      ...[messageThroughput, byteThroughput, storage].map(panel => sized(panel, 8, 7)),
      ...[firingAlerts, maxTimeLag, produceLatency, consumeLatency].map(panel => sized(panel, 4, 6)),
      sized(brokerActivity, 8, 6)
    ])
  ]
}
