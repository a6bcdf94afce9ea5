// Gives the successive incidents of a subject one start time, and damps those that keep returning. Notifications and
// alerts follow the result, and so need no damping of their own.
import { endedFinding, hasEnded, type Incident, incidentKeyOf } from './finding.ts'

/**
 * Damps an incident that keeps returning. Each time that it has closed within `window` keeps it open `step` longer, up
 * to `max`. After two closings in the last hour, it closes only after 10 min without a finding.
 */
const FLAP_MS = { window: 3_600_000, step: 300_000, max: 1_800_000 }

interface Episode {
  readonly incident: Incident
  /** When its subject last had a finding. */
  readonly seenMs: number
}

/**
 * An episode lasts from the opening of a subject's incident to its closing. Every broker keeps the episodes, so that
 * they outlast a controller failover. Times are monotonic.
 */
export class Episodes {
  #open = new Map<string, Episode>()
  #closings: { readonly key: string; readonly atMs: number }[] = []

  /** Follows the incidents that another broker has computed. */
  adopt(incidents: readonly Incident[], nowMs: number): void {
    const next = incidents.map((incident): Episode => {
      const known = this.#open.get(incidentKeyOf(incident))
      return { incident, seenMs: known !== undefined && hasEnded(incident) ? known.seenMs : nowMs }
    })
    this.#replace(next, nowMs)
  }

  /** Returns the incidents to report: the current ones, and those that have ended but are likely to return. */
  update(current: readonly Incident[], nowMs: number): Incident[] {
    const keys = keysOf(current)
    const continued = current.map((incident): Episode => {
      const { sinceMs } = this.#open.get(incidentKeyOf(incident))?.incident ?? incident
      return { incident: { ...incident, sinceMs }, seenMs: nowMs }
    })
    const closings = Map.groupBy(this.#closings, ({ key }) => key)
    const damped = [...this.#open].flatMap(([key, { incident, seenMs }]) => {
      const waitMs = Math.min(FLAP_MS.max, (closings.get(key)?.length ?? 0) * FLAP_MS.step)
      if (keys.has(key) || nowMs - seenMs >= waitMs) return []
      return { incident: { ...endedFinding(incident), consequences: [] }, seenMs }
    })
    const next = [...continued, ...damped]
    this.#replace(next, nowMs)
    return next.map(({ incident }) => incident)
  }

  #replace(next: readonly Episode[], nowMs: number): void {
    // An incident that has become the consequence of another has not closed.
    const keys = keysOf(next.map(({ incident }) => incident))
    const closed = [...this.#open.keys()].filter(key => !keys.has(key)).map(key => ({ key, atMs: nowMs }))
    this.#closings = [...this.#closings.filter(({ atMs }) => nowMs - atMs < FLAP_MS.window), ...closed]
    this.#open = new Map(next.map(each => [incidentKeyOf(each.incident), each]))
  }
}

function keysOf(incidents: readonly Incident[]): Set<string> {
  return new Set(incidents.flatMap(each => [each, ...each.consequences].map(incidentKeyOf)))
}
