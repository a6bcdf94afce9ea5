// Attributes findings, alerts and pages to scenarios, and checks them against each scenario's expectation.
import { type Expectation, prefixed, type ScenarioOf } from './scenario.ts'

export const DEADLINE_SECONDS = 60
/** For an expectation without a cause and a subject. */
const ANY_INCIDENT_DEADLINE_SECONDS = 150
/** Without a new diagnosis for this long, the absence of findings proves nothing. */
export const GAP_SECONDS_MAX = 30
const RECENT_SECONDS = 30
/** An alert that fires for less than this would not have fired with its shipped `for` and windows. */
const TRANSIENT_SECONDS = 60

type Checked = Pick<ScenarioOf<never>, 'name' | 'cluster' | 'expect' | 'proof' | 'transientAlerts' | 'infoAlerts'>
type Labels = Readonly<Record<string, string>>

/** The fields of a finding in `/api/v1/diagnosis` that the oracle reads. */
export interface Finding {
  readonly cause: string
  readonly subject: { readonly kind: string; readonly name: string }
  readonly clients?: readonly { readonly client_id: string }[]
  readonly consequences?: readonly Finding[]
}

/** `at` is always in seconds since the start of the scenarios. */
export interface ClientEvent {
  readonly at: number
  readonly name: string
  readonly count: number
}

export interface Observations {
  readonly diagnoses: {
    at: number
    broker: number
    computedAt: string
    findings: readonly Finding[]
    hints?: readonly Finding[]
  }[]
  /** Each alert in Prometheus, once as pending and once as firing, with the first and last time in that state. */
  readonly alerts: { at: number; lastAt: number; state: string; labels: Labels }[]
  /** The notifications to the PagerDuty receiver, with their firing alerts. */
  readonly notifications: { at: number; groupKey: string; firing: readonly Labels[] }[]
}

export interface Run extends Observations {
  readonly seconds: number
  readonly events: readonly ClientEvent[]
}

export interface Verdict {
  /** Whether the scenario's proof holds. */
  readonly staged: boolean
  readonly firstCause: string | null
  /** The time from the symptom to the true finding. */
  readonly delaySeconds: number | null
  readonly pages: number
  readonly problems: readonly string[]
}

/** The observations that belong to `scenario`, one of `all` on the cluster. For undefined, those of no scenario. */
export function observationsOf(
  scenario: Checked | undefined,
  all: readonly Checked[],
  seen: Observations
): Observations {
  const ownerOf = (names: readonly string[]): Checked | undefined =>
    all.find(each => each.cluster !== undefined || names.some(name => name.startsWith(prefixed(each, ''))))
  const ownsAlert = (labels: Labels): boolean => {
    const owner = ownerOf(Object.values(labels))
    const claimants = all.filter(({ expect, infoAlerts }) =>
      (expect?.alerts ?? infoAlerts)?.includes(labels['alertname'] ?? '')
    )
    return owner === undefined && claimants.length > 0 ? claimants.some(each => each === scenario) : owner === scenario
  }
  const ownFindings = (finding: Finding): Finding[] => {
    if (ownerOf([finding.subject.name]) === scenario) return [finding]
    // Scenarios are independent, so it is wrong to list one's finding as a consequence of another's.
    return (finding.consequences ?? [])
      .filter(({ subject }) => scenario !== undefined && ownerOf([subject.name]) === scenario)
      .map(each => ({ ...each, cause: `${each.cause} (under ${describe(finding)})` }))
  }
  // The stuck groups of the shared cluster spend its freshness budget. GroupNotFresh attributes that to each group.
  const isSharedBurn = (labels: Labels): boolean => scenario === undefined && labels['sli'] === 'delivery_freshness'
  return {
    diagnoses: seen.diagnoses.map(each => ({
      ...each,
      findings: each.findings.flatMap(ownFindings),
      ...(each.hints && { hints: each.hints.flatMap(ownFindings) })
    })),
    alerts: seen.alerts.filter(({ labels }) => ownsAlert(labels) && !isSharedBurn(labels)),
    notifications: seen.notifications.map(each => ({ ...each, firing: each.firing.filter(ownsAlert) }))
  }
}

/** The events with this name, or with a name that continues it after a dot. */
export function eventsNamed(events: readonly ClientEvent[], event: string): ClientEvent[] {
  return events.filter(({ name }) => `${name}.`.startsWith(`${event}.`))
}

/** The time that the diagnosis has once the symptom is established. */
export function deadlineSecondsOf({ cause, subject }: Expectation): number {
  return cause === undefined && subject === undefined ? ANY_INCIDENT_DEADLINE_SECONDS : DEADLINE_SECONDS
}

/** `run` has only the scenario's own observations. */
export function verdictOf(scenario: Checked, run: Run): Verdict {
  const { expect } = scenario
  const eventsOf = (event: string) => eventsNamed(run.events, event)
  const countFrom = (from: number) => (event: string) =>
    eventsOf(event).reduce((sum, { at, count }) => sum + (at >= from ? count : 0), 0)
  const symptomAt = expect === undefined ? 0 : eventsOf(expect.symptom)[0]?.at
  const counts = { total: countFrom(0), recent: countFrom(run.seconds - RECENT_SECONDS) }
  const failures = eventsOf('failed').map(({ name }) => name)
  const staged = symptomAt !== undefined && failures.length === 0 && scenario.proof(counts)
  const pages = pagesOf(run)
  const isHint = expect?.isHint === true
  const shown = isHint
    ? { ...run, diagnoses: run.diagnoses.map(each => ({ ...each, findings: each.hints ?? [] })) }
    : run
  const { delaySeconds, problems } =
    expect === undefined
      ? { delaySeconds: null, problems: unexpectedIn(run, scenario) }
      : checkIncident({ name: scenario.name, ...expect }, shown, symptomAt ?? 0)
  if (isHint) problems.push(...unexpectedIn({ ...run, alerts: [] }, scenario))
  if (pages.length > (expect === undefined || isHint ? 0 : 1)) problems.push(`too many pages: ${pages.join('; ')}`)
  if (expect?.unavailable === true && pages.length === 0) problems.push('no page, although records are unavailable')
  if (hasGap(run)) problems.push(`no new diagnosis for over ${GAP_SECONDS_MAX} s`)
  if (!staged) problems.unshift("the clients' events do not prove the scenario", ...failures)
  const firstCause = shown.diagnoses.flatMap(({ findings }) => findings)[0]?.cause ?? null
  return { staged, firstCause, delaySeconds, pages: pages.length, problems }
}

function unexpectedIn(
  { diagnoses, alerts, seconds }: Run,
  { transientAlerts = [], infoAlerts = [] }: Checked
): string[] {
  const findings = diagnoses.flatMap(each => each.findings).map(each => `unexpected finding: ${describe(each)}`)
  const isAllowed = ({ labels, at, lastAt }: Run['alerts'][number]): boolean =>
    transientAlerts.includes(labels['alertname'] ?? '') &&
    labels['severity'] === 'warning' &&
    lastAt < Math.min(at + TRANSIENT_SECONDS, seconds - RECENT_SECONDS)
  const isInfo = ({ severity, alertname = '' }: Labels): boolean =>
    severity === 'info' && infoAlerts.includes(alertname)
  const firing = alerts.filter(each => each.state === 'firing' && !isAllowed(each) && !isInfo(each.labels))
  return [...new Set([...findings, ...firing.map(({ labels }) => `unexpected alert: ${labels['alertname']}`)])]
}

function checkIncident(
  expected: Expectation & { readonly name: string },
  { diagnoses, seconds }: Run,
  symptomAt: number
): { delaySeconds: number | null; problems: string[] } {
  const qualified = (subject: string): string => {
    const [kind, name = ''] = subject.split(':')
    return `${kind}:${kind === 'broker' || kind === 'cluster' ? name : prefixed(expected, name)}`
  }
  const matches = ({ cause, subject }: Finding, pattern: Pick<Expectation, 'cause' | 'subject'>): boolean =>
    [pattern.cause ?? cause].flat().includes(cause) &&
    (pattern.subject === undefined ||
      [pattern.subject].flat().map(qualified).includes(`${subject.kind}:${subject.name}`))
  const allowedSeconds = (expected.establishedAfterSeconds ?? 0) + deadlineSecondsOf(expected)
  const deadline = symptomAt + allowedSeconds
  const problems = new Set<string>()
  let foundAt: number | null = null
  for (const { at, findings } of diagnoses) {
    const [first, ...others] = findings
    if (first === undefined) {
      if (foundAt !== null && at > deadline && expected.transient !== true) problems.add('the finding disappeared')
    } else if (at < symptomAt) problems.add(`finding before the symptom: ${describe(first)}`)
    else if (matches(first, expected)) foundAt ??= at
    else if (foundAt !== null || expected.precededBy === undefined || !matches(first, expected.precededBy))
      problems.add(`wrong first finding: ${describe(first)}`)
    if (at > deadline) for (const other of others) problems.add(`second top-level finding: ${describe(other)}`)
  }
  if (foundAt === null || foundAt > deadline) problems.add(`the true cause was not named within ${allowedSeconds} s`)
  if (seconds <= deadline) problems.add('the run ended before the deadline')
  return { delaySeconds: foundAt === null ? null : foundAt - symptomAt, problems: [...problems] }
}

/** Skips a notification in which this scenario's alerts are unchanged: another scenario's alert caused it. */
function pagesOf({ notifications }: Run): string[] {
  const previous = new Map<string, string>()
  return notifications.flatMap(({ groupKey, firing }) => {
    const alerts = String(firing.map(labels => JSON.stringify(labels)).sort())
    const isPage = firing.length > 0 && previous.get(groupKey) !== alerts
    previous.set(groupKey, alerts)
    return isPage ? [[...new Set(firing.map(labels => labels['alertname']))].join(', ')] : []
  })
}

function hasGap({ diagnoses, seconds }: Run): boolean {
  const firstSeen = [...Map.groupBy(diagnoses, each => each.computedAt).values()].map(([first]) => first?.at ?? 0)
  return [...firstSeen, seconds].some((at, index) => at - (firstSeen[index - 1] ?? 0) > GAP_SECONDS_MAX)
}

function describe({ cause, subject }: Finding): string {
  return `${cause} of ${subject.kind} ${subject.name}`.trim()
}
