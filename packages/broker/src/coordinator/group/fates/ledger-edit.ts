// Turns a change of one ledger into the records that store it.
import { CLIENT_ID_LENGTH_MAX } from '@streambus/diagnosis/lag'
import { continuesRange, type FateRange, type FinalFate } from '@streambus/protocol'
import type { FateRecord } from '@streambus/protocol/group-records'
import { type Ledger, type LedgerHead, openDeadIn, type StoredRange, type TimedRange } from './ledger.ts'
import { withMove } from './position-times.ts'

/** Adjacent ranges with the same fate are merged if they are this close in time. */
const MERGE_MS = 60_000
/** Upper bounds for the size of a record, without its group id and client id. */
const RANGE_BYTES = 128
const HEAD_BYTES = 1_400
const PUT_RECORDS_MAX = 6

/**
 * A change of one ledger. A coordinator applies records only after it has appended them, so the edit changes the
 * ledger's ranges only temporarily: `finish` undoes that, and returns the records. Nothing else may use the ledger
 * before.
 */
export class LedgerEdit {
  head: LedgerHead
  readonly #ledger: Ledger
  readonly #nowMs: number
  /** The original contents of the changed slots. */
  readonly #originals = new Map<number, StoredRange | null>()
  readonly #recordBytes: number
  readonly #bytesMax: number
  #bytesLeft: number

  /** If the records would exceed `bytesMax`, the ledger keeps only as many ranges as one batch can rewrite. */
  constructor(ledger: Ledger, nowMs: number, bytesMax: number) {
    this.head = ledger.head
    this.#ledger = ledger
    this.#nowMs = Math.floor(nowMs)
    this.#recordBytes = RANGE_BYTES + Buffer.byteLength(ledger.id.groupId)
    this.#bytesMax = this.#bytesLeft = bytesMax - HEAD_BYTES
  }

  get hasChangedRanges(): boolean {
    return this.#originals.size > 0
  }

  /** The part of `bytesMax` that the records leave. */
  get bytesLeft(): number {
    return this.#bytesLeft - this.#recordBytes
  }

  /** Whether another `put` within one range fits. That can split the range, and merge with two others. */
  get hasRoom(): boolean {
    return this.bytesLeft >= PUT_RECORDS_MAX * (this.#recordBytes + 3 * CLIENT_ID_LENGTH_MAX)
  }

  /** Keeps the head object if nothing changes, so that an idle reader causes no writes. */
  set(fields: Partial<LedgerHead>): void {
    let name: keyof LedgerHead
    for (name in fields) {
      if (fields[name] === this.head[name]) continue
      this.head = { ...this.head, ...fields }
      return
    }
  }

  count(fate: FinalFate, records: number): void {
    const { totals } = this.head
    if (records > 0) this.set({ totals: { ...totals, [fate]: totals[fate] + records } })
  }

  moveTo(position: number, timeMs = this.#nowMs): void {
    if (position === this.head.position) return
    const movedMs = Math.floor(timeMs)
    this.set({ position, movedMs, times: withMove(this.head.times, position, movedMs) })
  }

  /** Notes that the records from `offset` on will be read again. Those that are gone keep their fate. */
  rewind(offset: number): void {
    const { firstOffset, knownOffset } = this.head
    this.clear(offset, Number.POSITIVE_INFINITY, ({ fate }) => fate !== 'expired' && fate !== 'deleted')
    this.set({ firstOffset: Math.min(firstOffset, offset), knownOffset: Math.min(knownOffset, offset) })
    if (offset < this.head.position) this.moveTo(offset)
  }

  /** Gives these offsets their fate. It does not count them. */
  put(range: FateRange, timeMs = this.#nowMs): void {
    if (range.fromOffset >= range.toOffset) return
    this.clear(range.fromOffset, range.toOffset)
    const { fromOffset, toOffset, fate, reason, clientId, linkPartition, linkOffset } = range
    const fields = { fromOffset, toOffset, fate, reason, clientId, linkPartition, linkOffset }
    let merged: TimedRange = { ...fields, timeMs: Math.floor(timeMs) }
    for (const neighbor of [this.#ledger.rangeAt(fromOffset - 1), this.#ledger.rangeAt(toOffset)]) {
      if (neighbor === undefined) continue
      const [first, second] = neighbor.fromOffset < fromOffset ? [neighbor, merged] : [merged, neighbor]
      const isClose = fate === 'unknown' || Math.abs(first.timeMs - second.timeMs) < MERGE_MS
      if (!isClose || !continuesRange(first, second)) continue
      this.#setSlot(neighbor.slot, null)
      merged = { ...first, toOffset: second.toOffset, timeMs: neighbor.timeMs }
    }
    this.#add(merged)
  }

  /** Removes these offsets from the selected ranges. */
  clear(fromOffset: number, toOffset: number, isSelected: (range: FateRange) => boolean = () => true): void {
    // Go backwards, because removing from the end of a sorted list is cheapest.
    for (const range of this.#ledger.rangesIn(fromOffset, toOffset).filter(isSelected).reverse()) {
      const rest = [partOf(range, range.fromOffset, fromOffset), partOf(range, toOffset, range.toOffset)]
      this.#setSlot(range.slot, null)
      for (const part of rest.filter(each => each.fromOffset < each.toOffset)) this.#add(part)
    }
  }

  /** Drops a range, of which only the totals remain. Returns false, and drops nothing, if the edit is full. */
  fold(range: StoredRange, { keepsDeadCount }: { readonly keepsDeadCount: boolean }): boolean {
    if (this.bytesLeft < this.#recordBytes) return false
    this.#setSlot(range.slot, null)
    this.#drop(range, keepsDeadCount)
    return true
  }

  finish(): FateRecord[] {
    const ledger = this.#ledger
    const isTooLarge = this.hasChangedRanges && this.bytesLeft < 0
    const records = isTooLarge ? this.#rewrite() : []
    for (const [slot, original] of [...this.#originals].reverse()) {
      const value = ledger.rangeIn(slot)
      if (!isTooLarge && value !== original) records.push({ kind: 'fate-range', ...ledger.id, slot, value })
      ledger.setRange(slot, original)
    }
    return [...records, headRecord(ledger, this.head)]
  }

  /** Starts a new generation with the ranges that fit: first those of dead jobs, then the latest of the others. */
  #rewrite(): FateRecord[] {
    const { ranges, id } = this.#ledger
    const generation = this.head.generation + 1
    const records: FateRecord[] = []
    let bytesLeft = this.#bytesMax - this.#recordBytes
    for (const range of inDropOrder(ranges).reverse()) {
      bytesLeft -= this.#recordBytes + Buffer.byteLength(range.clientId ?? '')
      if (bytesLeft < 0) this.#drop(range, true)
      else records.push({ kind: 'fate-range', ...id, slot: range.slot, value: { ...range, generation } })
    }
    this.set({ generation })
    return records
  }

  #drop(range: FateRange, keepsDeadCount: boolean): void {
    this.set({ knownOffset: Math.max(this.head.knownOffset, range.toOffset) })
    if (keepsDeadCount && openDeadIn(range) > 0)
      this.set({ unlistedDead: this.head.unlistedDead + openDeadIn(range), unlistedMs: this.#nowMs })
  }

  #add(range: TimedRange): void {
    const slot = this.#ledger.freeSlot()
    this.#setSlot(slot, { ...range, generation: this.head.generation, slot })
  }

  #setSlot(slot: number, range: StoredRange | null): void {
    if (!this.#originals.has(slot)) {
      this.#originals.set(slot, this.#ledger.rangeIn(slot))
      this.#bytesLeft -= this.#recordBytes
    }
    this.#bytesLeft -= Buffer.byteLength(range?.clientId ?? '')
    this.#ledger.setRange(slot, range)
  }
}

/** Oldest first. Dead jobs wait for an operator, so they are the last to go. */
export function inDropOrder(ranges: readonly StoredRange[]): StoredRange[] {
  const { dead = [], other = [] } = Object.groupBy(ranges, range => (openDeadIn(range) > 0 ? 'dead' : 'other'))
  return [...other, ...dead]
}

export function headRecord({ id }: Ledger, value: LedgerHead | null): FateRecord {
  return { kind: 'fate-ledger', ...id, value }
}

/** The part of a range between two offsets. It may be empty. */
export function partOf<Range extends FateRange>(range: Range, fromOffset: number, toOffset: number): Range {
  const linkOffset = range.linkOffset < 0 ? -1 : range.linkOffset + fromOffset - range.fromOffset
  return { ...range, fromOffset, toOffset, linkOffset }
}
