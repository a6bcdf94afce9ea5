// The oracle of the incident campaign, the shortened alert rules, and the list of scenarios.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { parseDuration } from '../../../tools/promql/index.ts'
import { type Finding, observationsOf, type Run, verdictOf } from './oracle.ts'
import { scoreTable, UNATTRIBUTED } from './report.ts'
import { SCENARIOS } from './scenarios/index.ts'
import { shortenRules } from './shorten-rules.ts'

const healthy = { name: 'a-b', proof: () => true }
const expected = { symptom: 'reader.error', cause: 'stuck', subject: 'group:g' }
const incident = { ...healthy, name: 'a', expect: expected }
const finding = (cause: string, name = 'a.g'): Finding => ({ cause, subject: { kind: 'group', name } })
const [STUCK, SLOW] = [finding('stuck'), finding('slow')]
const notification = (groupKey: string, ...firing: Record<string, string>[]) => ({ at: 90, groupKey, firing })

/** The symptom starts at 10 s. `changes` has the findings from each second on. */
function runOf(changes: Record<number, Finding[]>, rest: Partial<Run> = {}): Run {
  let findings: Finding[] = []
  const diagnoses = Array.from({ length: 120 }, (_, at) => {
    findings = changes[at] ?? findings
    return { at, broker: 1, computedAt: String(at), findings }
  })
  const events = [{ at: 10, name: 'reader.error.handler', count: 2 }]
  return { seconds: 120, events, diagnoses, alerts: [], notifications: [], ...rest }
}

test.each<[Record<number, Finding[]>, string[]]>([
  [{ 70: [STUCK] }, []],
  [{ 30: [STUCK, SLOW], 40: [{ ...STUCK, consequences: [SLOW] }] }, []],
  [{ 71: [STUCK] }, ['not named']],
  [{}, ['not named']],
  [{ 9: [STUCK] }, ['before the symptom']],
  [{ 29: [SLOW], 30: [STUCK] }, ['wrong first']],
  [{ 30: [STUCK], 100: [SLOW] }, ['wrong first']],
  [{ 30: [finding('stuck', 'a.other')] }, ['wrong first', 'not named']],
  [{ 30: [STUCK, SLOW] }, ['second top-level']],
  [{ 30: [STUCK], 100: [], 101: [STUCK] }, ['disappeared']]
])('the findings of an incident, case %#', (changes, problems) => {
  expect(verdictOf(incident, runOf(changes)).problems).toEqual(problems.map(text => expect.stringContaining(text)))
})

test('the finding in precededBy may be first only until the true cause is named', () => {
  const scenario = { ...incident, expect: { ...expected, precededBy: { cause: 'slow', subject: 'group:g' } } }
  expect(verdictOf(scenario, runOf({ 20: [SLOW], 30: [STUCK] })).problems).toEqual([])
  expect(verdictOf(scenario, runOf({ 30: [STUCK], 100: [SLOW] })).problems.join()).toContain('wrong first')
  const ofAnother = runOf({ 20: [finding('slow', 'a.other')], 30: [STUCK] })
  expect(verdictOf(scenario, ofAnother).problems.join()).toContain('wrong first')
})

test('an incident pages at most once, and exactly once if records are unavailable', () => {
  const [down, offline] = [{ alertname: 'Down' }, { alertname: 'Offline' }]
  const outage = { ...incident, expect: { ...expected, unavailable: true } }
  const problemsOf = (...notifications: Run['notifications']) =>
    verdictOf(outage, runOf({ 30: [STUCK] }, { notifications })).problems.join()
  expect(problemsOf()).toContain('no page')
  expect(problemsOf(notification('x', down, offline), notification('x', offline, down), notification('x'))).toBe('')
  expect(problemsOf(notification('x', down), notification('y', offline))).toBe('too many pages: Down; Offline')
  expect(problemsOf(notification('x', down), notification('x', down, offline))).toContain('too many')
  expect(problemsOf(notification('x', down), notification('x'), notification('x', down))).toContain('too many')
})

test('a healthy workload fails on any finding or firing alert, and on a missing or stale diagnosis', () => {
  const alerts = ['pending', 'firing'].map(state => ({ at: 5, lastAt: 5, state, labels: { alertname: state } }))
  expect(verdictOf(healthy, runOf({})).problems).toEqual([])
  expect(verdictOf(healthy, runOf({ 5: [SLOW], 6: [] }, { alerts })).problems).toEqual([
    'unexpected finding: slow of group a.g',
    'unexpected alert: firing'
  ])
  for (const diagnoses of [[], runOf({}).diagnoses.map(each => ({ ...each, computedAt: 'once' }))]) {
    expect(verdictOf(healthy, runOf({}, { diagnoses })).problems).toEqual(['no new diagnosis for over 30 s'])
  }
})

test('a transient alert is allowed only as a warning that ends soon', () => {
  function problemsOf(at: number, lastAt: number, labels = {}): readonly string[] {
    const alerts = [{ at, lastAt, state: 'firing', labels: { alertname: 'Slow', severity: 'warning', ...labels } }]
    return verdictOf({ ...healthy, transientAlerts: ['Slow'] }, runOf({}, { alerts })).problems
  }
  expect(problemsOf(30, 89)).toEqual([])
  expect(problemsOf(80, 90)).toEqual(['unexpected alert: Slow'])
  expect(problemsOf(5, 65)).toEqual(['unexpected alert: Slow'])
  expect(problemsOf(30, 31, { severity: 'critical' })).toEqual(['unexpected alert: Slow'])
  expect(problemsOf(30, 31, { alertname: 'Down' })).toEqual(['unexpected alert: Down'])
})

test('a scenario is staged only if its symptom occurs, its proof holds and no client fails', () => {
  const run = runOf({})
  expect(verdictOf({ ...healthy, proof: ({ total }) => total('reader') === 2 }, run).staged).toBe(true)
  expect(verdictOf({ ...healthy, proof: ({ recent }) => recent('reader') > 0 }, run).problems).toHaveLength(1)
  expect(verdictOf(incident, { ...run, events: [] }).staged).toBe(false)
  expect(verdictOf(healthy, { ...run, events: [{ at: 1, name: 'failed.exit', count: 1 }] }).staged).toBe(false)
})

test('findings and alerts belong to the scenario whose prefix they have', () => {
  const claimant = { ...incident, expect: { ...expected, alerts: ['Claimed'] } }
  const labelSets = [{ alertname: 'Claimed' }, { alertname: 'Claimed', group: 'a-b.g' }, { alertname: 'Other' }]
  const run = runOf(
    { 0: [{ ...STUCK, consequences: [finding('slow', 'a-b.g')] }, finding('down', '2')] },
    { alerts: labelSets.map((labels, at) => ({ at, lastAt: at, state: 'firing', labels })) }
  )
  const owned = [claimant, healthy, undefined].map(owner => observationsOf(owner, [claimant, healthy], run))
  expect(owned.map(({ alerts }) => alerts.map(({ at }) => at))).toEqual([[0], [1], [2]])
  expect(owned.map(({ diagnoses }) => diagnoses[0]?.findings.map(({ cause }) => cause))).toEqual([
    ['stuck'],
    ['slow (under stuck of group a.g)'],
    ['down']
  ])
  const dedicated = { ...healthy, cluster: {} }
  expect(run).toMatchObject(observationsOf(dedicated, [dedicated], run))
})

test('the deadline starts when the symptom is established, and the score table shows it', () => {
  const late = { ...UNATTRIBUTED, ...incident, expect: { ...expected, establishedAfterSeconds: 30 } }
  const verdict = verdictOf(late, runOf({ 100: [STUCK] }))
  expect(scoreTable('set', [[late, verdict]])).toMatch(/passed +stuck +90 s +30 \+ 60 s/)
  expect(verdictOf(late, runOf({ 101: [STUCK] })).problems).toEqual(['the true cause was not named within 90 s'])
})

test('without a cause and a subject, any incident of the scenario counts, within 150 s', () => {
  const open = { ...UNATTRIBUTED, ...incident, expect: { symptom: expected.symptom } }
  function verdictAt(foundAt: number) {
    const diagnoses = Array.from({ length: 200 }, (_, at) => {
      return { at, broker: 1, computedAt: String(at), findings: at < foundAt ? [] : [finding('slow', 'a.other')] }
    })
    return verdictOf(open, runOf({}, { seconds: 200, diagnoses }))
  }
  expect(scoreTable('set', [[open, verdictAt(160)]])).toMatch(/passed +slow +150 s +150 s/)
  expect(verdictAt(161).problems).toEqual(['the true cause was not named within 150 s'])
})

test('a freshness burn alert may fire on the shared cluster, but must not page', () => {
  const burn = { alertname: 'ErrorBudgetBurnFast', sli: 'delivery_freshness' }
  const alerts = [burn, { ...burn, sli: 'produce_latency' }].map(labels => ({
    at: 5,
    lastAt: 5,
    state: 'firing',
    labels
  }))
  const run = runOf({}, { alerts, notifications: [notification('x', burn)] })
  const unattributed = observationsOf(undefined, [healthy], run)
  expect(unattributed).toMatchObject({ alerts: alerts.slice(1), notifications: run.notifications })
  const dedicated = { ...healthy, cluster: {} }
  expect(observationsOf(dedicated, [dedicated], run).alerts).toEqual(alerts)
})

const shortened = (rule: object): { expr: string; for: string } =>
  parse(shortenRules(stringify({ groups: [{ rules: [rule] }] }))).groups[0].rules[0]

test('only the windows that are no longer than `for` are shortened', () => {
  expect(shortened({ expr: 'rate(a[5m]) / rate(a[10m]) / rate(a[2m]) / rate(a[3m])', for: '5m' })).toEqual({
    expr: 'rate(a[130s]) / rate(a[10m]) / rate(a[2m]) / rate(a[78s])',
    for: '130s'
  })
})

test('shortened durations keep their order', async () => {
  const msOf = (minutes: number): number => parseDuration(shortened({ expr: 'a', for: `${minutes}m` }).for)
  await fc.assert(fc.property(fc.nat(90), fc.nat(90), (a, b) => msOf(a) <= msOf(a + b) && msOf(a + b) <= 155_000))
})

test('each scenario has a unique name that is usable as a prefix, and a source', () => {
  const names = ['shared', 'unattributed', ...SCENARIOS.map(({ name }) => name)]
  expect([...new Set(names)].filter(name => /^[a-z\d-]+$/.test(name))).toEqual(names)
  expect(SCENARIOS.filter(({ source }) => !URL.canParse(source))).toEqual([])
})
