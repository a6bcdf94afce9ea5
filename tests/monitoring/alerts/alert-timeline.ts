// Evaluates the shipped rules on scripted series with promtool, and returns the firing alerts of each evaluation.
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { parse } from 'yaml'
import { run } from './debian-tools.ts'
import type { AlertLabels } from './live-alertmanager.ts'
import { type RuleSet, ruleFilesOf } from './shipped.ts'

/** The scrape and evaluation interval. */
export const STEP_MS = 15_000

/** The values of one scrape of all targets, by series. */
export type Scrape = ReadonlyMap<string, number>

export function alertTimeline(set: RuleSet, scrapes: readonly Scrape[]): AlertLabels[][] {
  const directory = tempDir('timeline')
  try {
    const file = path.join(directory.path, 'timeline.yml')
    fs.writeFileSync(file, JSON.stringify(unitTest(ruleFilesOf(set), scrapes)))
    // promtool prints a result only if it is unexpected. The test expects none, and vector(0) is always one.
    const { output } = run('promtool', ['test', 'rules', file])
    const results = output.match(/got: .*/g) ?? []
    if (results.length !== scrapes.length) throw new Error(output.slice(0, 2_000))
    return results.map(result => (result.match(/\{\w.*?\}/g) ?? []).map(parseLabels))
  } finally {
    directory.remove()
  }
}

function parseLabels(text: string): AlertLabels {
  return Object.fromEntries([...text.matchAll(/(\w+)="(.*?)"/g)].map(([, name = '', value = '']) => [name, value]))
}

function unitTest(files: readonly string[], scrapes: readonly Scrape[]): object {
  const groups = files.flatMap(file => parse(fs.readFileSync(file, 'utf8')).groups as { name: string }[])
  const names = new Set(scrapes.flatMap(scrape => [...scrape.keys()]))
  const valuesOf = (series: string): string =>
    scrapes.map((scrape, step) => scrape.get(series) ?? (scrapes[step - 1]?.has(series) ? 'stale' : '_')).join(' ')
  const expr = 'max without (alertstate) (ALERTS{alertstate="firing"}) or vector(0)'
  return {
    rule_files: files,
    group_eval_order: groups.map(({ name }) => name),
    evaluation_interval: `${STEP_MS}ms`,
    tests: [
      {
        interval: `${STEP_MS}ms`,
        input_series: [...names].map(series => ({ series, values: valuesOf(series) })),
        promql_expr_test: scrapes.map((_, step) => ({ expr, eval_time: `${step * STEP_MS}ms` }))
      }
    ]
  }
}
