// `streambus history`: prints the cluster's events of a time range and a subject.

import { type AdminEvent, type AdminHistory, readHistory } from '@streambus/admin/monitoring'
import { formatCount, formatDuration, printable } from '@streambus/base/format'
import { authorText, detailText, EVENT_KINDS, parseSubject, SUBJECT_KINDS } from '@streambus/diagnosis/history'
import { type AdminOption, requireAdminPort } from '../admin-port.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { bold, printJson } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import { parseTime } from '../time-text.ts'
import { UsageError } from '../usage-error.ts'

export interface HistoryOptions extends AdminOption {
  readonly since?: string
  readonly until?: string
  readonly kind?: readonly string[]
  readonly limit: number
}

/** More details of an event are shown only for a subject, or with --json. */
const OVERVIEW_DETAILS_MAX = 5
const KIND_WIDTH = Math.max(...EVENT_KINDS.map(kind => kind.length))
const INDENT = ' '.repeat('2026-11-01T12:00:00Z'.length + KIND_WIDTH + 6)

export async function history(call: Call<HistoryOptions>): Promise<number> {
  const { options, io } = call
  const parameters = parametersOf(call)
  const request = { address: await requireAdminPort(call), timeoutMs: options.timeout }
  const result = await readHistory(request, parameters, options.limit)
  if (options.json) printJson(io.stdout, result)
  else {
    const detailsMax = call.args.length === 0 ? OVERVIEW_DETAILS_MAX : Infinity
    for (const event of result.events.toReversed()) printEvent(io.stdout, event, detailsMax)
    if (result.events.length === 0) io.stderr.line('no events match')
  }
  for (const notice of noticesOf(result, parameters)) io.stderr.line(notice)
  return ExitCode.ok
}

function parametersOf({ args, options, io }: Call<HistoryOptions>): Record<string, string> {
  const timeOf = (text: string | undefined, option: string): number | undefined =>
    text === undefined ? undefined : parseTime(text, option, io)
  const fromMs = timeOf(options.since, '--since')
  const toMs = timeOf(options.until, '--until')
  if ((fromMs ?? 0) > (toMs ?? Infinity)) throw new UsageError('--since is later than --until')
  const kinds = options.kind?.flatMap(list => list.split(','))
  const unknownKind = kinds?.find(kind => !(EVENT_KINDS as readonly string[]).includes(kind))
  if (unknownKind !== undefined) throw new UsageError(`--kind is '${unknownKind}'; expected ${EVENT_KINDS.join(', ')}`)
  const subject = args.join(':')
  if (args.length > 0 && parseSubject(subject) === null) {
    const named = SUBJECT_KINDS.filter(kind => kind !== 'cluster').join(', ')
    throw new UsageError(`the subject is '${args.join(' ')}'; expected cluster, or a name after one of ${named}`)
  }
  return {
    ...(fromMs !== undefined && { from: new Date(fromMs).toISOString() }),
    ...(toMs !== undefined && { to: new Date(toMs).toISOString() }),
    ...(kinds !== undefined && { kind: kinds.join(',') }),
    ...(args.length > 0 && { subject })
  }
}

function printEvent(sink: Sink, event: AdminEvent, detailsMax: number): void {
  const { time, kind, summary, details, omittedDetails } = event
  const author = authorText(event)
  const moreCount = Math.max(0, details.length - detailsMax) + omittedDetails
  const headline = printable(summary)
  sink.line(
    `${shortTime(time)}  ${printable(kind).padEnd(KIND_WIDTH)}  ${kind === 'incident' ? bold(sink, headline) : headline}`
  )
  const lines = [
    ...spanLines(event),
    ...details.slice(0, detailsMax).map(detailText),
    ...(moreCount > 0 ? [`and ${formatCount(moreCount)} more`] : []),
    ...(author === null ? [] : [`by ${author}`])
  ]
  for (const line of lines) sink.line(`${INDENT}${printable(line)}`)
}

function spanLines({ kind, time, end, count, cause, severity }: AdminEvent): string[] {
  if (kind !== 'incident') return end === null ? [] : [`${formatCount(count)} times until ${shortTime(end)}`]
  const duration = end === null ? '' : formatDuration(Date.parse(end) - Date.parse(time))
  return [`${severity} ${cause}, ${end === null ? 'still open' : `closed at ${shortTime(end)} after ${duration}`}`]
}

function noticesOf(result: AdminHistory, { from }: Readonly<Record<string, string>>): string[] {
  const { events, total, startsAt, dropped, missingBrokers: ids } = result
  const [brokers, run] = ids.length === 1 ? ['broker', 'runs'] : ['brokers', 'run']
  const missing = `${brokers} ${ids.join(', ')} did not respond, or ${run} a release without the history`
  const startsLater = startsAt !== null && from !== undefined && from < startsAt
  return [
    ...(total > events.length ? [`showing the newest ${events.length} of ${total} events; use --limit for more`] : []),
    ...(startsLater ? [`the history starts at ${shortTime(startsAt)}`] : []),
    ...dropped.map(
      ({ kind, until }) => `${printable(kind)} events up to ${shortTime(until)} were dropped to save space`
    ),
    ...(ids.length > 0 ? [`the history may be incomplete: ${missing}`] : [])
  ]
}

function shortTime(isoTime: string): string {
  return `${isoTime.slice(0, 19)}Z`
}
