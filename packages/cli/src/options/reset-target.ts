// Parses the options of `group reset-offsets` that choose the new offsets (the target).
import type { ResetTarget } from '@streambus/admin'
import { echoTime, parseAge, parseTime, type TimeIo } from '../time-text.ts'
import { parseInteger, UsageError } from '../usage-error.ts'

export interface TargetOptions {
  readonly toEarliest?: boolean
  readonly toLatest?: boolean
  readonly toOffset?: string
  readonly shiftBy?: string
  readonly toDatetime?: string
  readonly byDuration?: string
  readonly fromFile?: string
  readonly export?: boolean
}

const TARGET_OPTIONS_TEXT = [
  '--to-earliest',
  '--to-latest',
  '--to-offset N',
  '--shift-by N',
  '--to-datetime TIME',
  '--by-duration DURATION',
  '--from-file FILE'
].join(', ')

/** Exactly one target must be given, except with --export, which defaults to `current`. Throws UsageError. */
export function parseTarget(options: TargetOptions, io: TimeIo): ResetTarget {
  const { toOffset, shiftBy, toDatetime, byDuration, fromFile } = options
  const { MIN_SAFE_INTEGER: min, MAX_SAFE_INTEGER: max } = Number
  const targets: [option: string, target: () => ResetTarget][] = []
  if (options.toEarliest) targets.push(['--to-earliest', () => ({ kind: 'earliest' })])
  if (options.toLatest) targets.push(['--to-latest', () => ({ kind: 'latest' })])
  if (toOffset !== undefined) {
    targets.push([
      '--to-offset',
      () => ({ kind: 'offset', offset: parseInteger(toOffset, '--to-offset', { min: 0, max }) })
    ])
  }
  if (shiftBy !== undefined) {
    targets.push(['--shift-by', () => ({ kind: 'shift', by: parseInteger(shiftBy, '--shift-by', { min, max }) })])
  }
  if (toDatetime !== undefined) {
    targets.push(['--to-datetime', () => ({ kind: 'time', timestampMs: parseTime(toDatetime, '--to-datetime', io) })])
  }
  if (byDuration !== undefined) {
    targets.push(['--by-duration', () => ({ kind: 'time', timestampMs: timestampAgo(byDuration, io) })])
  }
  if (fromFile !== undefined) targets.push(['--from-file', () => ({ kind: 'file', path: fromFile })])
  const [first, second] = targets
  if (first === undefined && options.export) return { kind: 'current' }
  if (first === undefined) throw new UsageError(`specify a target: one of ${TARGET_OPTIONS_TEXT}`)
  if (second !== undefined) throw new UsageError(`${first[0]} and ${second[0]} are mutually exclusive`)
  return first[1]()
}

function timestampAgo(text: string, io: TimeIo): number {
  const timestampMs = parseAge(text, '--by-duration', io)
  if (timestampMs >= 0) return echoTime(timestampMs, '--by-duration', io)
  throw new UsageError(`--by-duration is '${text}', which reaches before 1970; use --to-earliest`)
}
