// Loads the shipped alert rules, with the metrics, runbooks and unit tests that they are checked against.
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { buckets, catalogue } from '@streambus/metrics'
import { allSeries, parseRules, shippedRules } from '../../../tools/promql/index.ts'
import { shownBoards } from './dashboard-links.ts'
import type { Context } from './rule-problems.ts'
import { testedRules } from './unit-tests.ts'

export const root = fileURLToPath(new URL('../../..', import.meta.url))
export const rules = shippedRules(root)
/** The rule files of each set, relative to alerts/, in the order of their evaluation. */
export const RULE_SETS = {
  starter: ['starter/streambus-alerts.yml'],
  full: ['streambus-recording.yml', 'streambus-alerts.yml']
} as const
export type RuleSet = keyof typeof RULE_SETS

/** The absolute paths of a set's rule files. */
export function ruleFilesOf(set: RuleSet): string[] {
  return RULE_SETS[set].map(name => path.join(root, 'alerts', name))
}

export const starterRules = parseRules(fs.readFileSync(path.join(root, 'alerts', ...RULE_SETS.starter), 'utf8'))
export const runbookFolder = path.join(root, 'docs/runbooks')

export const context: Context = {
  known: allSeries(root, Object.values(catalogue), buckets),
  records: rules.records,
  boards: shownBoards(rules.records),
  runbooks: new Set(
    fs
      .readdirSync(runbookFolder)
      .filter(name => name.endsWith('.md') && name !== 'README.md')
      .map(name => path.parse(name).name)
  ),
  ...testedRules(root, ruleFilesOf('full'))
}
