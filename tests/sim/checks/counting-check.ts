// Counts the events of a simulation, so that tests can tell whether the intended faults occurred.
import type { AnyGroup } from '../broker-parts.ts'
import { type Arrival, type Check, errorNameOf } from '../facts.ts'

export class CountingCheck implements Check {
  readonly counts = new Map<string, number>()
  /** The last seen protocol of each group that has members. */
  readonly #types = new Map<string, AnyGroup['type']>()

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  arrived(): void {}

  answered({ api }: Arrival, response: unknown): void {
    this.count(`${api.name} ${errorNameOf(firstErrorCode(response))}`)
  }

  lost({ api }: Arrival): void {
    this.count(`${api.name} lost`)
  }

  look(): void {}

  /** Called after each event. Counts a migration if a group with members has changed its protocol. */
  seen(group: AnyGroup): void {
    const { groupId, type, isEmpty } = group
    const before = this.#types.get(groupId)
    if (isEmpty) this.#types.delete(groupId)
    else if (before !== type) {
      this.#types.set(groupId, type)
      if (before !== undefined) this.count(`from ${before} to ${type}`)
    }
  }
}

/** The response's top-level error code, or else that of its first nested entry. */
function firstErrorCode(response: unknown): number {
  for (let at = response; at !== null && typeof at === 'object'; ) {
    const { errorCode } = at as { errorCode?: number }
    if (errorCode !== undefined && errorCode !== 0) return errorCode
    at = Object.values(at).find(each => Array.isArray(each) && each.length > 0 && typeof each[0] === 'object')?.[0]
  }
  return 0
}
