// Aggregates repeated events into one counted line per minute, so that they cannot flood the audit log.
import { createHash } from 'node:crypto'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { AuditFields } from './chain.ts'

const PERIOD_MS = 60_000
/** If an event's `own` fields are longer than this as JSON, only its first line has them, not the summary line. */
const DETAILS_LENGTH_MAX = 2_000

export interface Occurrence {
  /** Fields that many occurrences may share, such as the client address or the reason. They define a group. */
  readonly common: AuditFields
  /** Fields that distinguish occurrences within a group, such as the username. */
  readonly own: AuditFields
  /** Fields unique to this occurrence, such as the request id. */
  readonly id: AuditFields
  /** The username, if that user exists. Each user's first occurrence in a minute is logged regardless of the limits. */
  readonly user?: string | null
}

export interface RepetitionLimits {
  /** The number of distinct events that are logged individually per minute. The rest are only counted. */
  readonly distinctMax: number
  /** The number of distinct events of one group that are logged individually per minute. */
  readonly perGroupMax: number
}

interface Entry {
  readonly event: string
  readonly outcome: string
  readonly fields: AuditFields
  /** The key of the event's group (see `Occurrence.common`). Null for an entry that counts events over the limits. */
  readonly group: string | null
  /** The number of occurrences since this entry's last line. */
  repeatCount: number
  /** Whether the last period had no repetition. After a second such period, the entry is removed. */
  isIdle: boolean
}

type WriteEvent = (event: string, outcome: string, fields: AuditFields) => void

export class EventAggregator {
  readonly #write: WriteEvent
  readonly #tasks: PeriodicTasks
  readonly #limits: RepetitionLimits
  readonly #loggedEvents = new Map<string, Entry>()
  /** The number of `#loggedEvents` entries in each group. */
  readonly #groupSizes = new Map<string, number>()
  /** The events over the limits, counted by group, or by event name if there are too many groups. */
  readonly #overflowEvents = new Map<string, Entry>()
  readonly #loggedUsers = new Set<string>()
  #task: PeriodicTask | null = null

  constructor(write: WriteEvent, tasks: PeriodicTasks, limits: RepetitionLimits) {
    this.#write = write
    this.#tasks = tasks
    this.#limits = limits
  }

  record(event: string, outcome: string, { common, own, id, user = null }: Occurrence): void {
    const group = JSON.stringify([event, outcome, common])
    const detailsText = JSON.stringify(own)
    const isLong = detailsText.length > DETAILS_LENGTH_MAX
    const key = group + (isLong ? createHash('sha256').update(detailsText).digest('base64') : detailsText)
    const existingEntry = this.#loggedEvents.get(key)
    if (existingEntry !== undefined) {
      existingEntry.repeatCount++
      // Summaries follow the order of the last occurrence, so that the last line shows a setting's current value.
      this.#loggedEvents.delete(key)
      this.#loggedEvents.set(key, existingEntry)
      return
    }
    this.#task ??= this.#tasks.repeat({ name: 'audit_summaries', isCritical: true, intervalMs: PERIOD_MS }, () =>
      this.#endPeriod()
    )
    const groupSize = this.#groupSizes.get(group) ?? 0
    const fields = { ...common, ...own, ...id }
    if (this.#loggedEvents.size < this.#limits.distinctMax && groupSize < this.#limits.perGroupMax) {
      const summaryFields = isLong ? { ...common, ...id } : fields
      this.#loggedEvents.set(key, { event, outcome, fields: summaryFields, group, repeatCount: 0, isIdle: false })
      this.#groupSizes.set(group, groupSize + 1)
      return this.#write(event, outcome, fields)
    }
    if (user !== null && this.#isFirstForUser(event, user)) return this.#write(event, outcome, fields)
    this.#countOverflow({ event, outcome, fields: common, group: null, repeatCount: 0, isIdle: false }, group)
  }

  /** Writes the pending summaries and stops the periodic task. */
  flush(): void {
    this.#task?.stop()
    this.#task = null
    for (const entry of [...this.#loggedEvents.values(), ...this.#overflowEvents.values()]) this.#writeSummary(entry)
    for (const map of [this.#loggedEvents, this.#groupSizes, this.#overflowEvents, this.#loggedUsers]) map.clear()
  }

  #isFirstForUser(event: string, user: string): boolean {
    const key = `${event} ${user}`
    const isFirst = !this.#loggedUsers.has(key)
    this.#loggedUsers.add(key)
    return isFirst
  }

  #countOverflow(newEntry: Entry, group: string): void {
    const hasOwnEntry = this.#overflowEvents.has(group) || this.#overflowEvents.size < this.#limits.distinctMax
    const key = hasOwnEntry ? group : `${newEntry.event} ${newEntry.outcome}`
    const entry = this.#overflowEvents.get(key) ?? (hasOwnEntry ? newEntry : { ...newEntry, fields: {} })
    entry.repeatCount++
    this.#overflowEvents.set(key, entry)
  }

  #endPeriod(): void {
    this.#loggedUsers.clear()
    for (const map of [this.#loggedEvents, this.#overflowEvents]) {
      for (const [key, entry] of map) {
        if (this.#writeSummary(entry)) continue
        if (entry.isIdle) this.#removeEntry(map, key, entry)
        entry.isIdle = true
      }
    }
    if (this.#loggedEvents.size + this.#overflowEvents.size > 0) return
    this.#task?.stop()
    this.#task = null
  }

  #writeSummary(entry: Entry): boolean {
    const { event, outcome, fields, repeatCount } = entry
    if (repeatCount === 0) return false
    entry.repeatCount = 0
    entry.isIdle = false
    this.#write(event, outcome, { ...fields, repeated: repeatCount })
    return true
  }

  #removeEntry(map: Map<string, Entry>, key: string, { group }: Entry): void {
    map.delete(key)
    if (group === null) return
    const groupSize = (this.#groupSizes.get(group) ?? 1) - 1
    if (groupSize === 0) this.#groupSizes.delete(group)
    else this.#groupSizes.set(group, groupSize)
  }
}
