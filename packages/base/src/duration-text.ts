// Parses the durations that users type, for the CLI, resource files, the queue and the testkit.
const MS_PER_UNIT: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000
}
const SHORT_DURATION = /^(?:\d+(?:\.\d+)?(?:ms|[smhdw]))+$/
const ISO_DURATION = /^P(?=.)(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i
const UNIT_WORDS: readonly (readonly [RegExp, string])[] = [
  [/milliseconds?|millis/g, 'ms'],
  [/seconds?|secs?/g, 's'],
  [/minutes?|mins?/g, 'm'],
  [/hours?|hrs?/g, 'h'],
  [/days?/g, 'd'],
  [/weeks?/g, 'w']
]

/**
 * Describes both readings of a duration whose minutes could be months: a capital M that neither follows hours nor
 * precedes seconds (`6M`), or an m before days or weeks (`6m2d`). Null for other text.
 */
export function durationAmbiguity(text: string): string | null {
  const [, amount] =
    /^(?:[\d.]+\s*[dwDW][a-zA-Z]*\s*)*(\d+(?:\.\d+)?)\s*(?:M(?![a-zA-Z]|\s*[\d.]+\s*[sS])|m\s*[\d.]+\s*[dwDW])/.exec(
      text.trim()
    ) ?? []
  if (amount === undefined) return null
  return `it could mean minutes or months: write ${amount}m for minutes, or ${Math.round(Number(amount) * 30)}d for months of 30 days`
}

/**
 * Milliseconds from `0s`, `90m`, `2h30m`, `7 days`, `1h 30min` or ISO 8601 without years and months (`P1DT2H`); null
 * for other text.
 */
export function durationOf(text: string): number | null {
  // A space inside a number may only group thousands: `1 5d` is not 15 days.
  if (durationAmbiguity(text) !== null || /\d\s+(?!\d{3}\D)\d/.test(text)) return null
  const shortForm = UNIT_WORDS.reduce(
    (result, [word, letter]) => result.replace(word, letter),
    text.toLowerCase()
  ).replace(/\s+/g, '')
  const exactMs = SHORT_DURATION.test(shortForm) ? shortMs(shortForm) : isoMs(shortForm)
  const durationMs = Math.round(exactMs)
  // Zero often disables a feature, so a tiny duration is not rounded to it.
  return Number.isSafeInteger(durationMs) && (durationMs > 0 || exactMs === 0) ? durationMs : null
}

function shortMs(text: string): number {
  const parts = text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/g)
  return [...parts].reduce(
    (total, [, amount, unit = '']) => total + Number(amount) * (MS_PER_UNIT[unit] ?? Number.NaN),
    0
  )
}

function isoMs(text: string): number {
  const match = ISO_DURATION.exec(text)
  if (match === null) return Number.NaN
  const units = ['w', 'd', 'h', 'm', 's']
  return units.reduce(
    (total, unit, index) => total + Number(match[index + 1] ?? 0) * (MS_PER_UNIT[unit] ?? Number.NaN),
    0
  )
}
