// Evaluates the incident panels of the starter dashboard on scripted series.
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { panelsOf } from '../../../dashboards/test/rules/walk.ts'
import { dashboards, interpolate } from '../observability/panels/query/collect.ts'
import { hasPromtool, run } from './debian-tools.ts'

type Samples = Readonly<Record<string, number>>

const panels = dashboards.filter(({ uid }) => uid === 'streambus-starter').flatMap(panelsOf)

function queryOf(title: string): string {
  const expr = panels.find(panel => panel.title === title)?.targets[0]?.expr ?? ''
  return interpolate(expr, { job: 'streambus', cluster: '', namespace: '', instance: '.+' })
}

const HEALTHY = { 'up{}': 1, 'streambus_diagnosis_age_seconds{}': 3, 'streambus_raft_leader_id{}': 1 }
const STUCK = { 'streambus_finding{severity="warning",cause="consumer-stuck",subject_kind="group",subject="a"}': 1 }
const NO_QUORUM = {
  'streambus_finding{severity="critical",cause="quorum-lost",subject_kind="cluster"}': 1,
  'streambus_raft_leader_id{}': -1
}
const STUCK_ROW = { '{cause="consumer-stuck",subject="group a"}': 1 }

test.skipIf(!hasPromtool).each<[name: string, brokers: readonly Samples[], diagnosis: number, incidents: Samples]>([
  ['a healthy cluster', [HEALTHY, HEALTHY], 0, {}],
  [
    'two copies of a warning',
    [
      { ...HEALTHY, ...STUCK },
      { ...HEALTHY, ...STUCK }
    ],
    1,
    STUCK_ROW
  ],
  [
    'a lost quorum and a warning',
    [{ ...HEALTHY, ...STUCK, ...NO_QUORUM }, { 'up{}': 0 }],
    2,
    { ...STUCK_ROW, '{cause="quorum-lost",subject="cluster "}': 2 }
  ],
  ['an isolated broker', [HEALTHY, { ...HEALTHY, ...NO_QUORUM }], 0, {}],
  ['a stale diagnosis', [{ ...HEALTHY, ...STUCK, 'streambus_diagnosis_age_seconds{}': 60 }], -1, {}],
  ['the loss of all brokers', [{ 'up{}': 0 }, { 'up{}': 0 }], -1, {}]
])('%s (skipped without promtool)', (_, brokers, diagnosis, incidents) => {
  const directory = tempDir('starter')
  onTestFinished(() => directory.remove())
  const scraped = brokers.flatMap((samples, id) =>
    Object.entries(samples).map(([series, value]) => ({
      series: series.replace('{', `{job="streambus",instance="b${id}",`),
      values: String(value)
    }))
  )
  const expected = Object.entries({ Diagnosis: { '{}': diagnosis }, Incidents: incidents }).map(([title, samples]) => ({
    expr: queryOf(title),
    exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels, value }))
  }))
  const file = path.join(directory.path, 'panels.yml')
  fs.writeFileSync(
    file,
    JSON.stringify({ tests: [{ interval: '1m', input_series: scraped, promql_expr_test: expected }] })
  )
  expect(run('promtool', ['test', 'rules', file]).output).toContain('SUCCESS')
})
