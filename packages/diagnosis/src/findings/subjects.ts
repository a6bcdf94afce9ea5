// Lists a diagnosis by subject. Notifications, the history and the log follow a subject while its cause changes.
import { CAUSES } from './causes.ts'
import { type Diagnosis, type Finding, hasEnded, type Incident, incidentKeyOf } from './finding.ts'

export interface SubjectState {
  /** The finding that names the subject's problem. */
  readonly finding: Finding
  /** The incident that has this finding as its cause or as a consequence. */
  readonly incident: Incident
  /** False if the problem has ended, and the subject is listed only because the problem may return. */
  readonly isObserved: boolean
}

/** The subjects by `incidentKeyOf`, the most urgent first. The subjects of consequences are listed too. */
export function subjectsOf({ incidents }: Pick<Diagnosis, 'incidents'>): Map<string, SubjectState> {
  const states = incidents.flatMap((incident): SubjectState[] => [
    { finding: incident, incident, isObserved: ![incident, ...incident.consequences].every(hasEnded) },
    ...incident.consequences.map(finding => ({ finding, incident, isObserved: !hasEnded(finding) }))
  ])
  const subjects = new Map<string, SubjectState>()
  for (const state of states) {
    const key = incidentKeyOf(state.finding)
    const other = subjects.get(key)
    if (other === undefined || precedes(state, other)) subjects.set(key, state)
  }
  return subjects
}

function precedes(a: SubjectState, b: SubjectState): boolean {
  if (a.isObserved !== b.isObserved) return a.isObserved
  return b.finding !== b.incident && (a.finding === a.incident || isUpstream(a.finding.cause, b.finding.cause))
}

/** Whether `cause` comes before `other` in the table of causes. */
export function isUpstream(cause: string, other: string): boolean {
  const causes: readonly string[] = CAUSES
  return causes.indexOf(cause) < causes.indexOf(other)
}
