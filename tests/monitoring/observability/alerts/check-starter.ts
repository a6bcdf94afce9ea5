// Checks the starter alerts and dashboard in a Prometheus that has no other rules.
import path from 'node:path'
import { withCleanup } from '../../../faults/durability/cleanup.ts'
import { root, starterRules } from '../../alerts/shipped.ts'
import { dashboards, interpolate } from '../panels/query/collect.ts'
import { prometheusAt } from '../panels/query/prometheus.ts'
import type { Series } from '../panels/query/series.ts'
import { type Act, namesOf } from './act.ts'
import { acts, nothingScraped } from './acts/index.ts'
import { type AlertsOptions, playAll } from './check-alerts.ts'
import { checkIdleBroker } from './nothing-happens.ts'
import { AlertHarness } from './theatre.ts'

const NAMES: ReadonlySet<string> = new Set(starterRules.alerts.flatMap(namesOf))

/** The acts that provoke a starter alert, each expecting only those. */
const STARTER_ACTS: readonly Act[] = [...acts, nothingScraped]
  .map(act => ({ ...act, alerts: act.alerts.filter(name => NAMES.has(name)) }))
  .filter(({ alerts }) => alerts.length > 0)

/** The cluster whose broker 3 is killed. */
const OUTAGE = 'one of three brokers that is gone'

/** Provokes the starter alerts on real brokers, then reads the dashboard. Returns one message per problem. */
export function checkStarter({ say, folder }: AlertsOptions): Promise<string[]> {
  return withCleanup(async cleanup => {
    const theatre = await AlertHarness.open('starter', path.join(root, 'alerts'), folder, cleanup)
    const problems = await checkIdleBroker(theatre, { cleanup, say })
    const beganMs = Date.now()
    problems.push(...(await playAll(theatre, STARTER_ACTS, { cleanup, say })))
    problems.push(...(await outageProblems(theatre.prometheus.url, beganMs)))
    say('the dashboard was queried for the outage')
    return problems
  })
}

/** The dashboard must have shown a healthy cluster, and then the lost broker. */
async function outageProblems(prometheusUrl: string, fromMs: number): Promise<string[]> {
  const variables = { job: 'streambus', cluster: OUTAGE, namespace: '', instance: '.+' }
  const shown = async (title: string): Promise<readonly Series[]> => {
    const panel = dashboards.find(({ uid }) => uid === 'streambus-starter')?.panels.find(one => one.title === title)
    if (panel === undefined || panel.type === 'row') throw new Error(`the starter dashboard has no panel ${title}`)
    const expr = interpolate(panel.targets[0]?.expr ?? '', variables)
    return (await prometheusAt(prometheusUrl).range(expr, { fromMs, toMs: Date.now(), stepMs: 1000 })).series
  }
  const has = (series: readonly Series[], value: number): boolean =>
    series.some(({ points }) => points.some(point => point[1] === value))
  const diagnosis = await shown('Diagnosis')
  const lost = (await shown('Incidents')).filter(
    ({ labels }) => labels['cause'] === 'broker-down' && labels['subject'] === 'broker 3'
  )
  const expectations = {
    'Diagnosis never showed "no incident"': has(diagnosis, 0),
    'Diagnosis never showed "critical"': has(diagnosis, 2),
    'Incidents never showed broker 3 as critical': has(lost, 2),
    'Firing Alerts never showed an alert': (await shown('Firing Alerts')).some(({ points }) =>
      points.some(([, count]) => count > 0)
    )
  }
  return Object.entries(expectations).flatMap(([problem, isMet]) => (isMet ? [] : [`${OUTAGE}: ${problem}`]))
}
