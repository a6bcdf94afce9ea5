// Validates the options of `streambus/queue`, which often come from plain JavaScript or environment variables.
import { inspect, types } from 'node:util'
import { durationAmbiguity, durationOf } from '@streambus/base'
import { ADDED_HEADER, JOB_ID_HEADER } from '@streambus/protocol'
import { DELAY_HEADER, ORIGIN_HEADER } from '@streambus/protocol/records'
import { invalidOption } from '../check-options.ts'
import type { AddOptions, Codec, Duration, QueueOptions } from './types.ts'

export function millisecondsOf(name: string, duration: Duration, maxMs: number): number {
  const ambiguity = typeof duration === 'string' ? durationAmbiguity(duration) : null
  if (ambiguity !== null) throw new TypeError(`${name} is ${inspect(duration)}; ${ambiguity}`)
  const ms = typeof duration === 'string' ? durationOf(duration) : duration
  if (typeof ms !== 'number' || !(ms >= 0))
    throw invalidOption(name, duration, "milliseconds, or a duration such as '30s'")
  if (ms > maxMs) throw new RangeError(`${name} is ${inspect(duration)}; the maximum is ${maxMs} ms`)
  return Math.ceil(ms)
}

/** Unix times in seconds from 2001 to 2286. As milliseconds, they are in the first four months of 1970. */
const UNIX_SECONDS = { min: 1e9, max: 1e10 }

/** Rejects Unix time in seconds, also inside a Date, which would make a job due at once. */
export function epochMsOf(name: string, time: Date | number): number {
  const ms = types.isDate(time) ? time.getTime() : time
  if (!Number.isFinite(ms)) throw invalidOption(name, time, 'a Date, or milliseconds since the Unix epoch')
  if (ms < UNIX_SECONDS.min || ms >= UNIX_SECONDS.max) return ms
  const [asMs, asSeconds] = [ms, ms * 1000].map(each => new Date(each).toISOString())
  throw new RangeError(
    `${name} is ${ms} ms since the Unix epoch, which is ${asMs}, but in seconds it is ${asSeconds}: ` +
      'multiply seconds by 1000, or pass 0 to run the job at once'
  )
}

export function integerOf(name: string, value: number, min: number): number {
  if (!Number.isInteger(value) || value < min || value >= 2 ** 31)
    throw invalidOption(name, value, `an integer ≥ ${min}`)
  return value
}

export function booleanOf(name: string, value: boolean): boolean {
  if (typeof value !== 'boolean') throw invalidOption(name, value, 'true or false')
  return value
}

export function textOf(name: string, value: string): string {
  if (typeof value !== 'string') throw invalidOption(name, value, 'a string')
  return value
}

/** These headers describe one job, so they are dropped when a handler passes on the headers of its own job. */
const RESERVED_HEADERS: ReadonlySet<string> = new Set([ADDED_HEADER, DELAY_HEADER, JOB_ID_HEADER, ORIGIN_HEADER])

export function headersOf(headers: AddOptions['headers']): { key: string; value: Buffer }[] {
  if (headers === undefined || headers === null) return []
  const isMap = types.isMap(headers)
  if (!isMap && Object.prototype.toString.call(headers) !== '[object Object]') {
    throw invalidOption('headers', headers, 'an object or a Map')
  }
  const entries: [string, string][] = isMap ? [...headers] : Object.entries(headers)
  return entries
    .filter(([name]) => !RESERVED_HEADERS.has(name))
    .map(([name, text]) => ({ key: textOf('a header name', name), value: Buffer.from(textOf(`header ${name}`, text)) }))
}

/** Throws on invalid UTF-8, so that the job is rejected instead of run with replacement characters. */
const UTF8 = new TextDecoder('utf-8', { fatal: true })

const JSON_CODEC: Codec<unknown> = {
  encode(data) {
    const text = JSON.stringify(data) as string | undefined
    if (text === undefined) throw invalidOption("the job's data", data, 'a value that JSON can represent')
    return text
  },
  decode: bytes => JSON.parse(UTF8.decode(bytes)) as unknown
}

const BYTES_CODEC: Codec<unknown> = {
  encode(data) {
    if (!(data instanceof Uint8Array)) throw invalidOption("the job's data", data, 'a Uint8Array or Buffer')
    return data
  },
  decode: bytes => bytes
}

export function codecOf<Data>(codec: QueueOptions<Data>['codec']): Codec<Data> {
  if (codec === undefined || codec === 'json') return JSON_CODEC as Codec<Data>
  if (codec === 'bytes') return BYTES_CODEC as Codec<Data>
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return codec
  throw invalidOption('codec', codec, "'json', 'bytes' or { encode, decode }")
}
