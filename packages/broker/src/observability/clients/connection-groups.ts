// Counts connections by the pattern of their client ids, their host and their user.
import { ANY_ID, type SymptomEvent } from './symptoms.ts'

/** A pattern with fewer connections may be a single random id. */
const PATTERN_CONNECTIONS_MIN = 3

interface Group {
  readonly firstClientId: string
  latest: SymptomEvent
  count: number
}

export class ConnectionGroups {
  readonly #byPattern = new Map<string, { count: number; readonly groups: Map<string, Group> }>()

  add(event: SymptomEvent): void {
    const samePattern = this.#byPattern.get(event.pattern) ?? { count: 0, groups: new Map<string, Group>() }
    const key = `${event.host} ${event.user}`
    const group = samePattern.groups.get(key) ?? { firstClientId: event.clientId, latest: event, count: 0 }
    this.#byPattern.set(event.pattern, samePattern)
    samePattern.groups.set(key, group)
    samePattern.count++
    group.count++
    group.latest = event
  }

  /** An event for each group, with the number of its connections. */
  *largestFirst(): Generator<[SymptomEvent, number]> {
    const groups = [...this.#byPattern.values()].flatMap(each => [...each.groups.values()])
    for (const { firstClientId, latest, count } of groups.sort((a, b) => b.count - a.count)) {
      // `patternOf` misses random ids such as `qzkfw`, and each then is a pattern of its own. So rare patterns are
      // counted together by host.
      const pattern =
        (this.#byPattern.get(latest.pattern)?.count ?? 0) >= PATTERN_CONNECTIONS_MIN ? latest.pattern : ANY_ID
      yield [{ ...latest, pattern, hasSeveralIds: firstClientId !== latest.clientId }, count]
    }
  }
}
