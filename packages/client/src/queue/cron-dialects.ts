// Translates the cron expressions of EventBridge and Quartz, and detects those whose meaning depends on the dialect.
// This is the client's job, because the broker must accept every expression that it has stored, as in a restore.
import { QueueError } from './errors.ts'

const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT']
/** The number of Sunday. The broker counts as Unix and Spring do, and EventBridge as Quartz does. */
const SUNDAY = { native: 0, quartz: 1 }
const YEAR = /^(?:[*?]|\d{4})/

/** Translates an expression whose form shows its dialect, and returns any other unchanged. Throws QueueError. */
export function nativeCron(cron: string): string {
  const [, wrapped] = /^\s*cron\((.*)\)\s*$/is.exec(cron) ?? []
  const fields = fieldsOf(wrapped ?? cron)
  const invalid = (problem: string): QueueError =>
    new QueueError('INVALID_REQUEST', `the cron expression '${cron}' ${problem}`)
  if (wrapped !== undefined && fields.length !== 6) throw invalid("must have EventBridge's six fields")
  // Quartz requires a ? in one of the day fields.
  const isQuartz = fields.length === 7 && (fields[3] === '?' || fields[5] === '?')
  if (wrapped === undefined && !isQuartz && !isEventBridge(fields)) return cron
  const translated = withWeekday(fields.slice(0, -1), weekday => weekdayNames(weekday, SUNDAY.quartz))
  if (fields.at(-1) !== '*') throw invalid(`ends with a year, which is not supported: write '${translated}'`)
  if (wrapped !== undefined || isQuartz) return translated
  throw invalid(
    `could begin with the second or, as in EventBridge, with the minute: write '${cron.replace('?', '*')}' for the ` +
      `second, or '${translated}' for the minute`
  )
}

/** Describes both readings of six fields that Quartz or Spring reads differently; null for other text. */
export function cronAmbiguity(cron: string): string | null {
  const fields = fieldsOf(cron)
  if (fields.length !== 6 || cron.includes('(')) return null
  const [day = '', , weekday = ''] = fields.slice(3)
  const written = (text: string): string => withWeekday(fields, () => text)
  if (day === '?') {
    const native = weekdayNames(weekday, SUNDAY.native)
    const quartz = weekdayNames(weekday, SUNDAY.quartz)
    const sorted = (names: string): string => String([...new Set(names.match(/[^,]+/g))].sort())
    // Quartz has no weekday 0.
    if (/(?:^|,)0/.test(weekday) || sorted(native) === sorted(quartz)) return null
    return (
      `the weekdays of the cron expression '${cron}' could count from Monday or, as in Quartz, from Sunday: ` +
      `write '${written(native)}' or '${written(quartz)}'`
    )
  }
  if ([day, weekday].some(field => /^(?:[*?]$|\+)/.test(field))) return null
  const schedules = `'${written('*')}' and '${withWeekday(fields.with(3, '*'), () => weekday)}'`
  return (
    `the cron expression '${cron}' could require either day field or, as in Spring, both: ` +
    `declare ${schedules} for either, or write '${written(`+${weekday}`)}' for both`
  )
}

function fieldsOf(cron: string): string[] {
  return cron.trim().split(/\s+/)
}

/** EventBridge requires one ? in a day field. If the seconds came first, those fields would be hour and month. */
function isEventBridge(fields: readonly string[]): boolean {
  const hasOneMark = fields.filter(field => field === '?').length === 1
  return fields.length === 6 && hasOneMark && (fields[2] === '?' || fields[4] === '?') && YEAR.test(fields[5] ?? '')
}

function withWeekday(fields: readonly string[], replace: (weekday: string) => string): string {
  return [...fields.slice(0, -1), replace(fields.at(-1) ?? '')].join(' ')
}

/** Replaces the numbers of weekdays with names, which mean the same in every dialect. Keeps invalid numbers. */
function weekdayNames(field: string, sunday: number): string {
  const nameOf = (number: number): string => WEEKDAYS[(number - sunday + 7) % 7] as string
  const items = field.split(',').map(item => {
    const [, first, last, step] = /^([1-7])(?:-([1-7]))?(?:\/([1-7]))?$/.exec(item) ?? []
    if (first === undefined)
      return item.replace(/^[1-7](?=L$|#\d$|-[a-z])|(?<=[a-z]-)[1-7]/i, number => nameOf(Number(number)))
    const end = Number(last ?? (step === undefined ? first : 7))
    // A range may wrap around the end of the week.
    const numbers = Array.from({ length: ((end - Number(first) + 7) % 7) + 1 }, (_, index) => Number(first) + index)
    return numbers.filter((_, index) => index % Number(step ?? 1) === 0).map(nameOf)
  })
  return items.flat().join(',')
}
