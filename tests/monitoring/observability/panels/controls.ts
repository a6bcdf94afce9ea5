// Checks that the dashboard test does fail when metrics are missing or renamed.
import fs from 'node:fs'
import path from 'node:path'
import type { RelabelConfig } from '../../../delivery/stack/scrape-config.ts'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'
import { LivePrometheus } from '../prometheus.ts'
import { type PanelQueryOptions, queryAllDashboards } from './answers.ts'
import { CAN_BE_EMPTY } from './exceptions.ts'
import { allPanels, constantRecordings, panelsThatRead, recordingsThatRead } from './expected.ts'
import { lackingPanels } from './panel-problems.ts'
import { dashboards } from './query/collect.ts'
import { prometheusAt } from './query/prometheus.ts'
import { lackingRecordings, type Recording } from './rules.ts'

/** A counter, a gauge and a histogram, each read by panels and by rules. */
export const RENAMED = [
  'streambus_network_bytes_in_total',
  'streambus_consumer_group_lag_seconds',
  'streambus_request_duration_seconds'
] as const

/** Renames those metrics at scrape time. */
export const RENAMING: readonly RelabelConfig[] = [
  {
    source_labels: ['__name__'],
    regex: `(${RENAMED.join('|')})(_bucket|_sum|_count)?`,
    target_label: '__name__',
    replacement: 'renamed_$1$2'
  }
]

/** With an empty Prometheus, the checks must report everything that lacks data. Returns their mistakes. */
export async function emptyControl(
  folder: string,
  cleanup: Cleanup,
  { ruleFile, rules }: { readonly ruleFile: string; readonly rules: readonly Recording[] }
): Promise<string[]> {
  const home = path.join(folder, 'empty')
  fs.mkdirSync(home)
  const prometheus = await LivePrometheus.start(home, { jobs: [], ruleFiles: [ruleFile] })
  const stop = cleanup.add('empty Prometheus', () => prometheus.stop())
  const [constant] = constantRecordings(rules)
  if (constant !== undefined) await prometheus.until(constant, samples => samples.length > 0)
  const results = await queryAllDashboards({ prometheusUrl: prometheus.url, minutes: 1, scrapeMs: 1000 })
  const mute = new Set(Object.keys(CAN_BE_EMPTY))
  const panels = [...allPanels(dashboards)].filter(name => !mute.has(name))
  const lacking = await lackingRecordings(prometheusAt(prometheus.url), rules)
  const constants = constantRecordings(rules)
  const expected = rules.map(({ selector }) => selector).filter(selector => !constants.has(selector))
  await stop()
  return [
    ...differences('an empty Prometheus', 'panel', { expected: panels, found: lackingPanels(results) }),
    ...differences('an empty Prometheus', 'rule', { expected, found: lacking.keys() })
  ]
}

/** Exactly the panels and rules that read a renamed metric must lack data. */
export async function renamedControl(
  prometheusUrl: string,
  { question, rules }: { readonly question: PanelQueryOptions; readonly rules: readonly Recording[] }
): Promise<string[]> {
  const results = await queryAllDashboards({ ...question, prometheusUrl })
  const lacking = await lackingRecordings(prometheusAt(prometheusUrl), rules)
  const [panels, recordings] = [panelsThatRead(dashboards, RENAMED), recordingsThatRead(rules, RENAMED)]
  return [
    ...differences('renamed metrics', 'panel', { expected: panels, found: lackingPanels(results) }),
    ...differences('renamed metrics', 'rule', { expected: recordings, found: lacking.keys() })
  ]
}

/** One message for each name that is in only one of `expected` and `found`. */
export function differences(
  control: string,
  kind: string,
  { expected, found }: { readonly expected: Iterable<string>; readonly found: Iterable<string> }
): string[] {
  const [wanted, got] = [new Set(expected), new Set(found)]
  return [
    ...(wanted.size === 0 ? [`negative control, ${control}: no ${kind} was to be found: it controls nothing`] : []),
    ...missingIn(got, wanted).map(
      name => `negative control, ${control}: ${kind} ${name} passed although it should have failed`
    ),
    ...missingIn(wanted, got).map(name => `negative control, ${control}: ${kind} ${name} failed, too`)
  ]
}

function missingIn(some: ReadonlySet<string>, all: ReadonlySet<string>): string[] {
  return [...all].filter(name => !some.has(name))
}
