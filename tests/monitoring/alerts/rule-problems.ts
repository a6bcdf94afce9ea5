// Checks the form of alert and recording rules: labels, annotations, runbook, dashboard link and unit test.
import {
  type AlertRule,
  checkPromql,
  parseDuration,
  parsePromql,
  type RecordingRule,
  resultLabels,
  type SeriesTable,
  walk
} from '../../../tools/promql/index.ts'
import { type LinkContext, linkProblems } from './dashboard-links.ts'

const SEVERITIES: readonly (string | undefined)[] = ['critical', 'warning', 'info']
const RUNBOOKS = '{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/'
/** These alerts have no `component` label; adding one would change their identity. */
const CORE_GROUP = 'streambus'
/** Recording rules that imitate other exporters' metrics, and may therefore expose raw counters. */
const COMPAT = /^kafka_/

export interface Context extends LinkContext {
  /** The file names in docs/runbooks, without the extension. */
  readonly runbooks: ReadonlySet<string>
  /** The alerts that unit tests expect to fire (by name and severity), and not to fire (by name). */
  readonly firing: ReadonlySet<string>
  readonly silent: ReadonlySet<string>
  /** The series that unit tests query. */
  readonly asked: ReadonlySet<string>
}

export function alertProblems(rule: AlertRule, context: Context): string[] {
  const problems = [
    ...checkPromql(rule.expr, { known: context.known }),
    ...formProblems(rule),
    ...testProblems(rule, context)
  ]
  if (!context.runbooks.has(rule.alert)) problems.push(`there is no docs/runbooks/${rule.alert}.md`)
  // These checks need the result labels, which only a valid expression has.
  if (problems.length === 0) {
    problems.push(...templateProblems(rule, context.known))
    problems.push(...linkProblems(rule, context), ...identityProblems(rule, context.known))
  }
  return problems.map(problem => `${rule.alert}: ${problem}`)
}

export function recordProblems({ record, expr }: RecordingRule, { known, asked }: Context): string[] {
  const problems = checkPromql(expr, { known, bareCounters: COMPAT.test(record) })
  if (!COMPAT.test(record) && record.split(':').length !== 3) problems.push('a name is level:metric:operation')
  if (!asked.has(record)) problems.push('no unit test asks for it')
  return problems.map(problem => `${record}: ${problem}`)
}

function formProblems({ alert, group, expr, for: waits, labels, annotations }: AlertRule): string[] {
  const problems: string[] = []
  if (!SEVERITIES.includes(labels['severity'])) problems.push('severity is critical, warning or info')
  if (labels['component'] === undefined && group !== CORE_GROUP) problems.push('no component')
  if (waits === null || (waits !== '0m' && parseDuration(waits) === 0))
    problems.push('no for (0m where one event counts)')
  for (const text of ['summary', 'description']) if (annotations[text] === undefined) problems.push(`no ${text}`)
  if (annotations['description']?.includes('. First step: ') === false) problems.push('no first step')
  if (annotations['runbook_url'] !== RUNBOOKS + alert) problems.push(`runbook_url is ${RUNBOOKS}${alert}`)
  if (!isCondition(expr)) problems.push('compares nothing: it fires for every series')
  return problems
}

/** A consumer group moves with its coordinator, so a broker label would restart the alert at each failover. */
function identityProblems({ expr }: AlertRule, known: SeriesTable): string[] {
  if (!/streambus_(consumer_group|queue)_/.test(expr)) return []
  const labels = resultLabels(parsePromql(expr), known)
  return ['instance', 'pod'].filter(label => labels.has(label)).map(label => `${label} is part of its identity`)
}

function isCondition(expr: string): boolean {
  const nodes = [...walk(parseOrDefault(expr))]
  return nodes.some(
    node =>
      (node.kind === 'binary' && ['==', '!=', '<', '<=', '>', '>='].includes(node.op)) ||
      (node.kind === 'call' && (node.name === 'absent' || node.name === 'vector'))
  )
}

/** Ignores syntax errors, which another check reports. */
function parseOrDefault(expr: string): ReturnType<typeof parsePromql> {
  try {
    return parsePromql(expr)
  } catch {
    return parsePromql('vector(1)')
  }
}

/** Finds templates that use a label that the expression drops, and would print an empty string. */
function templateProblems({ expr, labels, annotations }: AlertRule, known: SeriesTable): string[] {
  const left = resultLabels(parsePromql(expr), known)
  const usedLabels = Object.values({ ...labels, ...annotations }).flatMap(text =>
    [...text.matchAll(/\$labels\.(\w+)/g)].map(([, label = '']) => label)
  )
  return usedLabels
    .filter(label => !left.has(label))
    .map(label => `its text has {{ $labels.${label} }}, its result has not`)
}

function testProblems({ alert, labels }: AlertRule, { firing, silent }: Context): string[] {
  const problems: string[] = []
  if (!firing.has(`${alert} ${labels['severity']}`)) problems.push(`no unit test sees it fire as ${labels['severity']}`)
  if (!silent.has(alert) && alert !== 'Watchdog') problems.push('no unit test sees it silent')
  return problems
}
