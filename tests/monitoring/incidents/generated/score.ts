// Scores a run: whether its suffering clients got an incident in time, and whether that names the change.
import {
  type ClientEvent,
  DEADLINE_SECONDS,
  eventsNamed,
  type Finding,
  GAP_SECONDS_MAX,
  type Observations
} from '../oracle.ts'
import { prefixed } from '../scenario.ts'
import type { Plan } from './plan.ts'
import { describeEvents, type Suffering, sufferingOf, wasHealthy } from './suffering.ts'

export const RESULTS = ['named', 'not named', 'silent', 'unseen', 'harmless', 'not staged'] as const

/** A busy machine causes these findings too. */
const LOAD_CAUSES = /^(broker-overloaded|broker-slow|disk-slow|requests-slow)$/
/** The errors with which a library rejects its settings, before it connects. */
const INVALID_SETTINGS = /\.error\.(_INVALID_ARG|KafkaConfigurationError)$/
/** With these settings, a client asks to wait: for a fuller batch or response, or for the end of a transaction. */
const WAIT_SETTINGS = /linger|min.?bytes|wait|isolation|readUncommitted/i

export interface Score {
  readonly result: (typeof RESULTS)[number]
  readonly suffering: Suffering | null
  /** What the clients saw, or why the run was not staged. */
  readonly observed: string
  /** The first incident about the run after the change, even if it was late. */
  readonly incident: Finding | null
  /** From the first symptom, or else from the change, to that incident. */
  readonly delaySeconds: number | null
  /** The causes of the incidents about the run before its change. */
  readonly earlyCauses: readonly string[]
  /** The causes of the incidents about load, on its brokers or clients, that the change does not explain. */
  readonly loadCauses: readonly string[]
}

export interface Run extends Pick<Observations, 'diagnoses'> {
  readonly events: readonly ClientEvent[]
}

export function notStaged(reason: string): Score {
  const none = { suffering: null, incident: null, delaySeconds: null, earlyCauses: [], loadCauses: [] }
  return { ...none, result: 'not staged', observed: reason }
}

export function scoreOf(plan: Plan, { events, diagnoses }: Run): Score {
  const [deployedAt, changedAt, endedAt] = ['deploying', 'changed', 'ended'].map(
    name => eventsNamed(events, name)[0]?.at
  )
  if (deployedAt === undefined || changedAt === undefined || endedAt === undefined) {
    return notStaged(eventsNamed(events, 'failed')[0]?.name ?? 'the run did not end')
  }
  const observed = describeEvents(events, deployedAt, changedAt)
  if (!wasHealthy(events, deployedAt)) return notStaged(`the clients were not healthy before the change: ${observed}`)
  if (wasRejected(plan, events, changedAt)) return notStaged(`the library rejects the setting: ${observed}`)
  if (hasGap(diagnoses, changedAt, endedAt)) return notStaged(`there was no new diagnosis for ${GAP_SECONDS_MAX} s`)

  const suffering = sufferingOf(events, deployedAt, changedAt, WAIT_SETTINGS.test(plan.change.setting))
  const isSlowed = suffering?.symptoms.some(symptom => symptom !== 'errors') ?? false
  const sightings = diagnoses
    .filter(({ at }) => at <= endedAt)
    .flatMap(({ at, findings }) =>
      findings.filter(each => isAbout(plan, each) || isBrokerLoad(each)).map(finding => ({ at, finding }))
    )
  const {
    load = [],
    early = [],
    later = []
  } = Object.groupBy(sightings, ({ at, finding }) => {
    const isExplained = at >= changedAt && isSlowed && isOwn(plan, finding.subject.name)
    if (LOAD_CAUSES.test(finding.cause) && !isExplained) return 'load'
    return at < changedAt ? 'early' : 'later'
  })
  const causesOf = (list: typeof sightings): string[] => [...new Set(list.map(({ finding }) => finding.cause))]
  const [earlyCauses, loadCauses] = [causesOf(early), causesOf(load)]
  // An incident that was open before the change is not about the change.
  const first = later.find(({ finding }) => !early.some(each => identityOf(each.finding) === identityOf(finding)))
  const delaySeconds = first === undefined ? null : Math.round(first.at - (suffering?.since ?? changedAt))
  const score = { suffering, observed, incident: first?.finding ?? null, delaySeconds, earlyCauses, loadCauses }
  if (suffering === null) return { ...score, result: 'harmless' }
  if (first === undefined || first.at > suffering.since + DEADLINE_SECONDS)
    return { ...score, result: plan.change.workload.mayBeUnseen ? 'unseen' : 'silent' }
  return { ...score, result: namesChange(plan, first.finding) ? 'named' : 'not named' }
}

function wasRejected({ change, changed }: Plan, events: readonly ClientEvent[], changedAt: number): boolean {
  if (changed === null || change.target.endsWith('-quota')) return false
  const later = events.filter(({ at }) => at >= changedAt)
  return eventsNamed(later, `${changed}.created`).length === 0 || later.some(({ name }) => INVALID_SETTINGS.test(name))
}

function hasGap(diagnoses: Run['diagnoses'], from: number, to: number): boolean {
  const firstSightings = Array.from(
    Map.groupBy(diagnoses, each => each.computedAt).values(),
    ([first]) => first?.at ?? 0
  )
  const times = [from, ...firstSightings.filter(at => at > from && at < to), to]
  return times.some((at, index) => at - (times[index - 1] ?? at) > GAP_SECONDS_MAX)
}

function identityOf({ cause, subject }: Finding): string {
  return `${cause} ${subject.kind} ${subject.name}`
}

function namesOf({ subject, clients = [] }: Finding): string[] {
  return [subject.name, ...clients.map(client => client.client_id)]
}

/** Whether the incident or one of its consequences concerns the run. On a broker of its own, every incident does. */
function isAbout(plan: Plan, incident: Finding): boolean {
  const names = [incident, ...(incident.consequences ?? [])].flatMap(namesOf)
  return plan.change.workload.isAlone === true || names.some(name => isOwn(plan, name))
}

function isOwn(plan: Plan, name: string): boolean {
  return name.startsWith(prefixed(plan, ''))
}

function isBrokerLoad({ cause, subject }: Finding): boolean {
  return subject.kind === 'broker' && LOAD_CAUSES.test(cause)
}

/** Whether the incident itself has the changed client, its group or its transactional id, or mentions the setting. */
function namesChange(plan: Plan, incident: Finding): boolean {
  const own = { writer: ['writer', 'tx', 'peer-tx'], reader: ['reader', 'group'] }
  const names = plan.changed === null ? [] : own[plan.changed].map(name => prefixed(plan, name))
  if (namesOf(incident).some(name => names.includes(name))) return true
  const { field, setting } = plan.change
  // These fields are the harness's own names, not those of a library.
  if (field === 'login' || field === 'transaction') return false
  const text = JSON.stringify({ ...incident, consequences: [] })
  // Libraries spell the same setting with dots or with underscores.
  return new RegExp(`(?<![\\w.])${setting.replace(/[._]/g, '[._]')}(?!\\.?\\w)`, 'i').test(text)
}

/** The cause and subject of each incident that concerns none of the runs on a shared cluster. */
export function unattributedIncidents(plans: readonly Plan[], diagnoses: Run['diagnoses']): string[] {
  const findings = diagnoses.flatMap(each => each.findings).filter(each => !plans.some(plan => isAbout(plan, each)))
  return [...new Set(findings.map(identityOf))]
}
