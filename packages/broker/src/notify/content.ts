// What a notification says about one incident, or about several in a digest. All texts are bounded and on one line.

import { counted, printable } from '@streambus/base/format'
import { type Diagnosis, type Finding, type Incident, isInfrastructure } from '@streambus/diagnosis'
import { CLUSTER, changedBefore, eventLine, type HistoryEvent, subjectText } from '@streambus/diagnosis/history'

const TITLE_LENGTH_MAX = 200
const TEXT_LENGTH_MAX = 500
const LINES_MAX = 5
/** Higher than LINES_MAX, because the facts of the subject follow the rule's own evidence. */
const EVIDENCE_LINES_MAX = 8
/** A line lists this many subjects or topics. */
const NAMES_MAX = 3
const NAME_LENGTH_MAX = 80

export interface Content extends Pick<Finding, 'severity' | 'subject' | 'title' | 'evidence' | 'next'> {
  readonly cause: Finding['cause'] | 'several' | 'test'
  readonly consequences: readonly string[]
  readonly changedBefore: readonly string[]
  readonly incidentCount: number
}

/** `incidents` has the most urgent first. More than one make a digest. */
export function contentOf(
  incidents: readonly [Incident, ...Incident[]],
  { omitted }: Pick<Diagnosis, 'omitted'>,
  events: readonly HistoryEvent[]
): Content {
  const [first] = incidents
  const { cause, subject, title, evidence, next } = incidents.length === 1 ? first : digestOf(incidents, omitted)
  const changes = new Set(changedBefore(incidents, events).flat())
  return {
    cause,
    severity: first.severity,
    subject: { kind: subject.kind, name: line(subject.name, TITLE_LENGTH_MAX) },
    title: line(title, TITLE_LENGTH_MAX),
    evidence: lines(evidence, EVIDENCE_LINES_MAX),
    next: line(next),
    consequences: lines(incidents.flatMap(({ consequences }) => consequences.map(consequenceLine))),
    changedBefore: lines(Array.from(changes, event => `${isoTime(event.timeMs)} ${eventLine(event)}`)),
    incidentCount: incidents.length
  }
}

function digestOf(
  incidents: readonly [Incident, ...Incident[]],
  omitted: number
): Pick<Content, 'cause' | 'subject' | 'title' | 'evidence' | 'next'> {
  const [first] = incidents
  const byCause = Map.groupBy(incidents, ({ cause }) => cause)
  const causeLine = ([cause, some]: [string, Incident[]]): string =>
    `${cause}: ${listed(some.map(({ subject }) => subjectText(subject)))}.`
  return {
    cause: byCause.size === 1 ? first.cause : 'several',
    subject: CLUSTER,
    title: `${omitted > 0 ? 'At least ' : ''}${counted(incidents.length, 'incident')}, such as: ${first.title}`,
    evidence: [...Array.from(byCause, causeLine), ...first.evidence],
    next: first.next
  }
}

/** The title of a consequence. For a client or a reader, adds the first evidence, which says how it was harmed. */
function consequenceLine(finding: Finding): string {
  const [how] = isInfrastructure(finding) ? [] : finding.evidence
  return how === undefined ? titleLine(finding) : `${titleLine(finding)}. ${how}`
}

/** The title, followed by the topics concerned, which a title does not name. Internal topics come last. */
function titleLine({ title, subject, topics }: Finding): string {
  const isInternal = (name: string): number => Number(name.startsWith('__'))
  const names = topics.filter(name => subject.kind !== 'topic' || name !== subject.name)
  if (names.length === 0) return title
  const list = listed(names.sort((a, b) => isInternal(a) - isInternal(b)))
  return `${clipped(title, TITLE_LENGTH_MAX)} (${names.length === 1 ? 'topic' : 'topics'} ${list})`
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_MAX).map(name => clipped(name, NAME_LENGTH_MAX))
  return shown.join(', ') + (names.length > shown.length ? ` and ${names.length - shown.length} more` : '')
}

function lines(texts: readonly string[], countMax = LINES_MAX): string[] {
  const moreCount = texts.length - countMax
  return [...texts.slice(0, countMax).map(text => line(text)), ...(moreCount > 0 ? [`And ${moreCount} more.`] : [])]
}

function line(text: string, lengthMax = TEXT_LENGTH_MAX): string {
  return clipped(printable(text.slice(0, lengthMax + 1)), lengthMax)
}

/** At most `lengthMax` UTF-16 code units, without half a surrogate pair. */
export function clipped(text: string, lengthMax: number): string {
  return (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text).toWellFormed()
}

/** RFC 3339 in UTC with whole seconds. */
export function isoTime(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 19)}Z`
}
