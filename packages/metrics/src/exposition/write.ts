// Negotiates the exposition format, and renders a snapshot in pieces so that the event loop is not blocked.
import type { Exemplar } from '../cells.ts'
import { labelText, prefixesOf } from './labels.ts'
import type { MetricSnapshot } from './snapshot.ts'

/** 'text' is Prometheus' text format 0.0.4, for people and old scrapers; 'openmetrics' is OpenMetrics 1.0. */
export type Format = 'text' | 'openmetrics'

export const CONTENT_TYPES: Record<Format, string> = {
  text: 'text/plain; version=0.0.4; charset=utf-8',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8'
}

/** The maximum number of media ranges that are read from an Accept header. */
const RANGES_MAX = 32

/** Selects OpenMetrics only if the header prefers a supported version of it. The default is text, which suits curl. */
export function negotiate(accept: string | undefined): Format {
  let openMetricsQuality = 0
  let textQuality = -1
  for (const range of (accept ?? '').split(',', RANGES_MAX)) {
    const [type = '', ...parameters] = range.split(';').map(part => part.trim().toLowerCase())
    const quality = qualityOf(parameters)
    if (type === 'application/openmetrics-text' && isSupportedVersion(parameters))
      openMetricsQuality = Math.max(openMetricsQuality, quality)
    else if (type === 'text/plain') textQuality = Math.max(textQuality, quality)
  }
  return openMetricsQuality > 0 && openMetricsQuality > textQuality ? 'openmetrics' : 'text'
}

function isSupportedVersion(parameters: readonly string[]): boolean {
  const version = parameters.find(parameter => parameter.startsWith('version='))
  return version === undefined || version === 'version=1.0.0' || version === 'version="1.0.0"'
}

function qualityOf(parameters: readonly string[]): number {
  const text = parameters.find(parameter => parameter.startsWith('q='))?.slice(2) ?? '1'
  const quality = Number(text)
  return quality >= 0 && quality <= 1 ? quality : 0
}

/** Exemplar ids must be short and need no escaping. */
const TRACE_ID = /^[0-9a-f]{1,32}$/
const SPAN_ID = /^[0-9a-f]{1,16}$/

/** Renders a snapshot in pieces of about `linesPerPiece` lines. The caller may yield between pieces. */
export function* writeSnapshot(
  metrics: readonly MetricSnapshot[],
  format: Format,
  linesPerPiece: number
): Generator<string, void> {
  // Build each piece with join(). With `+=`, V8 would defer the copying until the string is used, outside this event
  // loop turn.
  let parts: string[] = []
  let lines = 0
  for (const metric of metrics) {
    const { definition, series, values, exemplars } = metric
    parts.push(headOf(metric, format))
    let valueIndex = 0
    for (const each of series) {
      each.prefixes ??= prefixesOf(definition.name, labelText(each.labels), each.cell)
      for (const prefix of each.prefixes) {
        const exemplar = format === 'openmetrics' ? exemplars?.get(valueIndex) : undefined
        parts.push(
          prefix,
          formatValue(values[valueIndex++] as number),
          exemplar === undefined ? '' : formatExemplar(exemplar),
          '\n'
        )
        lines++
      }
      if (lines < linesPerPiece) continue
      yield parts.join('')
      parts = []
      lines = 0
    }
  }
  if (format === 'openmetrics') parts.push('# EOF\n')
  yield parts.join('')
}

/** The HELP and TYPE lines. OpenMetrics drops a counter's `_total` suffix there, and adds a UNIT line. */
function headOf({ definition: { name, type, unit, help } }: MetricSnapshot, format: Format): string {
  if (format === 'text') return `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`
  const family = type === 'counter' ? name.replace(/_total$/, '') : name
  const unitLine = unit === null ? '' : `# UNIT ${family} ${unit}\n`
  return `# HELP ${family} ${escapeHelp(help).replaceAll('"', '\\"')}\n# TYPE ${family} ${type}\n${unitLine}`
}

function escapeHelp(help: string): string {
  return help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
}

function formatValue(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf'
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value)
}

/** Empty for ids that are not hexadecimal: they identify no trace, and OpenMetrics limits an exemplar's length. */
function formatExemplar({ value, traceId, spanId, timeMs }: Exemplar): string {
  if (!TRACE_ID.test(traceId) || !SPAN_ID.test(spanId)) return ''
  return ` # {trace_id="${traceId}",span_id="${spanId}"} ${formatValue(value)} ${timeMs / 1000}`
}
