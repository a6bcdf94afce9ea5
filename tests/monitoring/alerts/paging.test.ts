import { beforeAll, describe, expect, test } from 'vitest'
import { alertTimeline, STEP_MS } from './alert-timeline.ts'
import { hasPromtool } from './debian-tools.ts'
import { type AlertLabels, hasAlertmanager, LiveAlertmanager } from './live-alertmanager.ts'
import { isInhibited, nameOf, pagesOf, routeOf } from './pager-model.ts'
import { healthyScenarios, scenarios, scrapeScenarios } from './paging-scenarios.ts'

const isCritical = ({ severity }: AlertLabels): boolean => severity === 'critical'
const isIncident = ({ alertname }: AlertLabels): boolean => alertname === 'Incident'
const stepAt = (minute: number): number => (minute * 60_000) / STEP_MS

describe.skipIf(!hasPromtool)('pages over the life of an incident (skipped without promtool)', () => {
  let timeline: AlertLabels[][]
  const timelineOf = (name: string): AlertLabels[][] =>
    timeline.map(alerts => alerts.filter(({ cluster }) => cluster === name))
  const firingAtPeak = (): AlertLabels[] => timeline[Math.floor(timeline.length * 0.44)] ?? []

  beforeAll(() => {
    timeline = alertTimeline('full', scrapeScenarios(scenarios))
  }, 480_000)

  test.each(scenarios)('$name', ({ name, pages, warnings = [], unresolved = [] }) => {
    const own = timelineOf(name)
    const delivered = own.flatMap(firing =>
      firing.filter(each => warnings.includes(nameOf(each)) && !isInhibited(each, firing))
    )
    expect(pagesOf(own).map(nameOf)).toEqual(pages)
    expect(new Set(delivered.map(nameOf))).toEqual(new Set(warnings))
    expect(own.at(-1)?.filter(isCritical).map(nameOf)).toEqual(unresolved)
  })

  test.each(scenarios.filter(each => each.resolvedBy))('the Incident resolves: $name', ({ name, resolvedBy = 0 }) => {
    expect(timelineOf(name).findLastIndex(firing => firing.some(isIncident))).toBeLessThan(stepAt(resolvedBy))
  })

  test.each(scenarios.filter(each => each.firesThroughout))('the Incident does not flap: $name', scenario => {
    const steps = timelineOf(scenario.name).slice(...(scenario.firesThroughout ?? []).map(stepAt))
    expect(steps.findIndex(firing => !firing.some(isIncident))).toBe(-1)
  })

  test.each(scenarios.filter(each => each.pagedBy))('no page is late: $name', ({ name, pages, pagedBy = 0 }) => {
    expect(pagesOf(timelineOf(name).slice(0, stepAt(pagedBy))).map(nameOf)).toEqual(pages)
  })

  test('an unresolved page repeats every hour', () => {
    const pages = firingAtPeak().filter(isCritical)
    expect(new Set(pages.map(page => routeOf(page).repeat_interval))).toEqual(new Set(['1h']))
  })

  test.each(healthyScenarios)('no alert fires for $name', ({ name }) => {
    expect(timelineOf(name).flat()).toEqual([])
  })

  test.skipIf(!hasAlertmanager)(
    'Alertmanager inhibits the same alerts as the model',
    { timeout: 120_000 },
    async () => {
      const firing = firingAtPeak()
      const expected = firing.filter(alert => isInhibited(alert, firing))
      const alertmanager = await LiveAlertmanager.startWithoutDelivery()
      try {
        expect(new Set(await alertmanager.muted(firing, expected.length))).toEqual(new Set(expected))
      } finally {
        await alertmanager.stop()
      }
    }
  )
})
