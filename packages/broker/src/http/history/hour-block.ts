// One hour of a time series at a resolution of one minute: the unit in which history is stored.
import type { Combine, Points, TimeRange } from '@streambus/console/history'

export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
const MINUTES_PER_HOUR = 60

export function hourOf(timeMs: number): number {
  return Math.floor(timeMs / HOUR_MS)
}

/** Stored as little-endian float32 values, by minute, up to the last minute that was set. Unknown values are NaN. */
export class HourBlock {
  readonly #columns: number
  readonly #bytes: Buffer
  #length: number

  constructor(columns: number, storedBytes: Uint8Array = new Uint8Array()) {
    this.#columns = columns
    this.#bytes = Buffer.alloc(MINUTES_PER_HOUR * columns * 4, 0xff)
    this.#length = Math.min(storedBytes.length, this.#bytes.length)
    this.#bytes.set(storedBytes.subarray(0, this.#length))
  }

  get(timeMs: number, column: number): number {
    return this.#bytes.readFloatLE(this.#position(timeMs) + column * 4)
  }

  set(timeMs: number, row: readonly number[]): void {
    const position = this.#position(timeMs)
    for (const [column, value] of row.entries()) this.#bytes.writeFloatLE(value, position + column * 4)
    this.#length = Math.max(this.#length, position + this.#columns * 4)
  }

  encode(): Uint8Array {
    return this.#bytes.subarray(0, this.#length)
  }

  #position(timeMs: number): number {
    return (Math.floor(timeMs / MINUTE_MS) - hourOf(timeMs) * MINUTES_PER_HOUR) * this.#columns * 4
  }
}

/** The maximum or mean of the values, ignoring NaN. Returns NaN if no value remains. */
export function combineValues(values: readonly number[], combine: Combine): number {
  const knownValues = values.filter(value => !Number.isNaN(value))
  if (knownValues.length === 0) return Number.NaN
  return combine === 'max'
    ? Math.max(...knownValues)
    : knownValues.reduce((sum, value) => sum + value, 0) / knownValues.length
}

/**
 * Returns a series per column, with shared timestamps that start at the first known value. Steps are whole minutes and
 * aligned to the epoch, so that a point does not change from one request to the next.
 */
export function downsample(
  blocks: ReadonlyMap<number, HourBlock>,
  { fromMs, toMs, pointsMax }: TimeRange,
  columns: readonly Combine[]
): Points[] {
  const stepMinutes = Math.max(1, Math.ceil((toMs - fromMs) / pointsMax / MINUTE_MS))
  const stepMs = stepMinutes * MINUTE_MS
  const times: number[] = []
  const rows: number[][] = []
  for (let startMs = Math.ceil(fromMs / stepMs) * stepMs; startMs <= toMs; startMs += stepMs) {
    const stepTimesMs = Array.from({ length: stepMinutes }, (_, minute) => startMs + minute * MINUTE_MS)
    const row = columns.map((combine, column) =>
      combineValues(
        stepTimesMs.map(timeMs => blocks.get(hourOf(timeMs))?.get(timeMs, column) ?? Number.NaN),
        combine
      )
    )
    if (times.length === 0 && row.every(Number.isNaN)) continue
    times.push(startMs)
    rows.push(row)
  }
  return columns.map((_, column) => ({
    times,
    values: rows.map(row => (Number.isNaN(row[column]) ? null : (row[column] as number)))
  }))
}
