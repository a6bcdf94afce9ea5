// The UTC offset of a time zone around a given time, from Node's time zone database.

/** No time zone changes its offset twice within this distance of one time, or by more than half of it. */
export const WINDOW_MS = 86_400_000

/** The offset is `oldOffsetMs` before `changeMs`, and `newOffsetMs` from then on. Both are equal without a change. */
export interface OffsetChange {
  readonly changeMs: number
  readonly oldOffsetMs: number
  readonly newOffsetMs: number
}

/** By lowercase name, so that the number of valid names limits the size. */
const formats = new Map<string, Intl.DateTimeFormat>()

/** The result is valid within WINDOW_MS of `atMs`. Throws RangeError for an unknown time zone. */
export function offsetChangeNear(timeZone: string, atMs: number): OffsetChange {
  let lowMs = Math.floor(atMs - WINDOW_MS)
  let highMs = Math.ceil(atMs + WINDOW_MS)
  const oldOffsetMs = offsetAt(timeZone, lowMs)
  const newOffsetMs = offsetAt(timeZone, highMs)
  if (oldOffsetMs === newOffsetMs) return { changeMs: lowMs, oldOffsetMs, newOffsetMs }
  while (highMs - lowMs > 1) {
    const middleMs = Math.floor((lowMs + highMs) / 2)
    if (offsetAt(timeZone, middleMs) === oldOffsetMs) lowMs = middleMs
    else highMs = middleMs
  }
  return { changeMs: highMs, oldOffsetMs, newOffsetMs }
}

function offsetAt(timeZone: string, ms: number): number {
  if (timeZone === 'UTC') return 0
  const name = timeZone.toLowerCase()
  const format = formats.get(name) ?? new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  formats.set(name, format)
  // An offset of zero may be formatted as `GMT` alone.
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(ms)) ?? []
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
}
