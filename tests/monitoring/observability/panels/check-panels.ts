// Checks that every dashboard panel and recording rule has data after all test scenarios (scenes) have run.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { hasProgram, inRepository } from '../../../delivery/stack/files.ts'
import type { ScrapeConfig } from '../../../delivery/stack/scrape-config.ts'
import { type Cleanup, withCleanup } from '../../../faults/durability/cleanup.ts'
import { LivePrometheus } from '../prometheus.ts'
import { type PanelQueryOptions, queryAllDashboards } from './answers.ts'
import { emptyControl, RENAMING, renamedControl } from './controls.ts'
import { persistentProblems } from './lasting.ts'
import { panelProblems } from './panel-problems.ts'
import { prometheusAt } from './query/prometheus.ts'
import { readRecordings, recordingProblems, writeWithoutIntervals } from './rules.ts'
import { setStage } from './stage.ts'
import { alwaysZeroProblems } from './still.ts'
import { runScenes } from './stir.ts'
import { Traffic } from './traffic.ts'

const RECORDING_RULES = inRepository('alerts/streambus-recording.yml')
const SCRAPE_MS = 1000
/** Some rules read the output of other rules, and panels need a few scrapes after the last scene. */
const SETTLE_MS = 5_000

export interface PanelsOptions {
  readonly say: (line: string) => void
  /** The directory for data, logs and configuration files. It is not cleaned up. */
  readonly folder: string
}

/** Why the dashboard test cannot run on this machine, or null if it can. */
export function whyNotPanels(): string | null {
  return hasProgram('prometheus') ? null : 'prometheus is not installed'
}

/**
 * Runs all scenes on a broker that Prometheus scrapes every second. Every panel and recording rule must have data, and
 * the negative controls must detect missing data. Returns one message per problem.
 */
export function checkPanels(options: PanelsOptions): Promise<string[]> {
  return withCleanup(cleanup => check(options, cleanup))
}

async function check({ say, folder }: PanelsOptions, cleanup: Cleanup): Promise<string[]> {
  const beganMs = Date.now()
  const ruleFile = path.join(folder, 'recording.yml')
  writeWithoutIntervals(RECORDING_RULES, ruleFile)
  const stage = await setStage(folder, cleanup, say)
  const job: ScrapeConfig = {
    job_name: 'streambus',
    file_sd_configs: [{ files: [stage.targets.file] }]
  }
  const whole = await startPrometheus(path.join(folder, 'whole'), cleanup, { job, ruleFile })
  const renaming = { ...job, metric_relabel_configs: RENAMING }
  const renamed = await startPrometheus(path.join(folder, 'renamed'), cleanup, { job: renaming, ruleFile })
  for (const each of [whole, renamed]) await each.until('up == 1', samples => samples.length === 2)

  const traffic = new Traffic(stage)
  cleanup.add('traffic', () => traffic.stop())
  await traffic.begin()
  const { problems, skipped } = await runScenes(stage)
  await sleep(SETTLE_MS)

  const source = { prometheusUrl: whole.url, scrapeMs: SCRAPE_MS }
  // Cover the whole run, plus a minute for the queries themselves.
  const question = { ...source, minutes: Math.ceil((Date.now() - beganMs) / 60_000) + 1 }
  // If a scene was skipped, some metrics may have stayed at zero.
  const found = await problemsFound(question, { say, mustMove: skipped.length === 0 })
  const rules = readRecordings(RECORDING_RULES)
  const ofRenamed = await persistentProblems(() => renamedControl(renamed.url, { question, rules }))
  const ofEmpty = await emptyControl(folder, cleanup, { ruleFile, rules })
  say('negative controls: an empty Prometheus, renamed metrics')
  for (const line of skipped) say(`SKIPPED ${line}`)
  return [...problems, ...found, ...ofRenamed, ...ofEmpty]
}

async function problemsFound(
  question: PanelQueryOptions,
  { say, mustMove }: { readonly say: (line: string) => void; readonly mustMove: boolean }
): Promise<string[]> {
  // Fix the end of the range now: on a busy machine the queries take minutes, and early changes would drop out.
  const toMs = Date.now()
  const results = await queryAllDashboards(question)
  const lacking =
    panelProblems(results).length === 0
      ? []
      : await persistentProblems(async () => panelProblems(await queryAllDashboards(question)))
  say(`${results.panels.length} panels asked`)
  const { prometheusUrl } = question
  const still = mustMove ? await alwaysZeroProblems(results, prometheusAt(prometheusUrl), { ...question, toMs }) : []
  const recordings = await persistentProblems(() => recordingProblems({ prometheusUrl, ruleFile: RECORDING_RULES }))
  say('recording rules asked')
  return [...lacking, ...still, ...recordings.map(line => `recording rule ${line}`)]
}

async function startPrometheus(
  folder: string,
  cleanup: Cleanup,
  { job, ruleFile }: { readonly job: ScrapeConfig; readonly ruleFile: string }
): Promise<LivePrometheus> {
  fs.mkdirSync(folder, { recursive: true })
  const evaluationMs = 2 * SCRAPE_MS
  // Prometheus also scrapes itself. The monitoring dashboard shows that target; no other may count it as a broker.
  const settings = { jobs: [job], scrapesItself: true, ruleFiles: [ruleFile], scrapeMs: SCRAPE_MS, evaluationMs }
  const prometheus = await LivePrometheus.start(folder, settings)
  cleanup.add('Prometheus', () => prometheus.stop())
  return prometheus
}
