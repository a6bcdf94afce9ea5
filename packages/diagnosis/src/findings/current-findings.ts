// The part of an incident that is still observed, for `doctor`, `top` and the console.
import { type Finding, hasEnded, type Incident } from './finding.ts'

type Family = Omit<Incident, 'sinceMs'>

/** The findings of an incident that are still observed. */
export function currentFindings(incident: Family): Finding[] {
  return [incident, ...incident.consequences].filter(each => !hasEnded(each))
}

/** An incident keeps its severity until it closes, so that its page does not flap. This is its severity right now. */
export function currentSeverity(incident: Family): Finding['severity'] | 'ended' {
  const current = currentFindings(incident)
  if (current.length === 0) return 'ended'
  return current.some(({ severity }) => severity === 'critical') ? 'critical' : 'warning'
}
