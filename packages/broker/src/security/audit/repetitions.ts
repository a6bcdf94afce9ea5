// Aggregates repeated events into one counted line per minute, so that they cannot flood the audit log.
import { createHash } from 'node:crypto'
import type { Clock, Timer } from '@streambus/base'
import type { AuditFields } from './chain.ts'

const PERIOD_MS = 60_000
/** What is longer is not kept to be told again: it stands in the line of the first one. */
const OWN_LENGTH_MAX = 2_000

export interface Occurrence {
  /** What it may have in common with thousands: the address that it comes from, the reason. */
  readonly common: AuditFields
  /** What tells those apart: the name that was tried. */
  readonly own: AuditFields
  /** Fields unique to this occurrence, such as the request id. */
  readonly id: AuditFields
  /** A user that there is: the first attempt in a minute is told, whatever else happens. */
  readonly user?: string | null
}

export interface RepetitionLimits {
  /** So many different ones are told by themselves in a minute; the others are counted. */
  readonly tellMax: number
  /** The same of those that have something in common. */
  readonly alikeMax: number
}

interface Told {
  readonly event: string
  readonly outcome: string
  readonly fields: AuditFields
  /** The group of related events; null if this entry aggregates many. */
  readonly group: string | null
  /** Since the last line. */
  more: number
  /** It was there a period ago. */
  isOld: boolean
}

type Write = (event: string, outcome: string, fields: AuditFields) => void

export class Repetitions {
  readonly #write: Write
  readonly #clock: Pick<Clock, 'after'>
  readonly #limits: RepetitionLimits
  readonly #told = new Map<string, Told>()
  /** How many of `#told` have the same in common. */
  readonly #alike = new Map<string, number>()
  /** Those that are only counted: of a group, or of an event when there are too many groups. */
  readonly #counted = new Map<string, Told>()
  readonly #users = new Set<string>()
  #timer: Timer | null = null

  constructor(write: Write, clock: Pick<Clock, 'after'>, limits: RepetitionLimits) {
    this.#write = write
    this.#clock = clock
    this.#limits = limits
  }

  note(event: string, outcome: string, { common, own, id, user = null }: Occurrence): void {
    const group = JSON.stringify([event, outcome, common])
    const ownText = JSON.stringify(own)
    const isLong = ownText.length > OWN_LENGTH_MAX
    const key = group + (isLong ? createHash('sha256').update(ownText).digest('base64') : ownText)
    const known = this.#told.get(key)
    if (known !== undefined) {
      known.more++
      // The last to happen is the last to be told: of two settings that alternate it is the one that holds.
      this.#told.delete(key)
      this.#told.set(key, known)
      return
    }
    this.#timer ??= this.#clock.after(PERIOD_MS, () => this.#tell())
    const alike = this.#alike.get(group) ?? 0
    const fields = { ...common, ...own, ...id }
    const { tellMax, alikeMax } = this.#limits
    if (this.#told.size < tellMax && alike < alikeMax) {
      const again = isLong ? { ...common, ...id } : fields
      this.#told.set(key, { event, outcome, fields: again, group, more: 0, isOld: false })
      this.#alike.set(group, alike + 1)
      return this.#write(event, outcome, fields)
    }
    if (user !== null && this.#isFirstOf(event, user)) return this.#write(event, outcome, fields)
    this.#count({ event, outcome, fields: common, group: null, more: 0, isOld: false }, group)
  }

  /** Tells what is still held back, and plans nothing more. */
  flush(): void {
    this.#timer?.cancel()
    this.#timer = null
    for (const told of [...this.#told.values(), ...this.#counted.values()]) this.#tellAgain(told)
    for (const map of [this.#told, this.#alike, this.#counted, this.#users]) map.clear()
  }

  #isFirstOf(event: string, user: string): boolean {
    const key = `${event} ${user}`
    const isFirst = !this.#users.has(key)
    this.#users.add(key)
    return isFirst
  }

  #count(first: Told, group: string): void {
    const hasRoom = this.#counted.has(group) || this.#counted.size < this.#limits.tellMax
    const key = hasRoom ? group : `${first.event} ${first.outcome}`
    const counted = this.#counted.get(key) ?? (hasRoom ? first : { ...first, fields: {} })
    counted.more++
    this.#counted.set(key, counted)
  }

  #tell(): void {
    this.#timer = null
    this.#users.clear()
    for (const map of [this.#told, this.#counted]) {
      for (const [key, told] of map) {
        if (this.#tellAgain(told)) continue
        if (told.isOld) this.#forget(map, key, told)
        told.isOld = true
      }
    }
    if (this.#told.size + this.#counted.size > 0) this.#timer = this.#clock.after(PERIOD_MS, () => this.#tell())
  }

  #tellAgain(told: Told): boolean {
    const { event, outcome, fields, more } = told
    if (more === 0) return false
    told.more = 0
    told.isOld = false
    this.#write(event, outcome, { ...fields, repeated: more })
    return true
  }

  #forget(map: Map<string, Told>, key: string, { group }: Told): void {
    map.delete(key)
    if (group === null) return
    const alike = (this.#alike.get(group) ?? 1) - 1
    if (alike === 0) this.#alike.delete(group)
    else this.#alike.set(group, alike)
  }
}
