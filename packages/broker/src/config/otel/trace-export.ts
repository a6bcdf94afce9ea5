// Decides where and how spans are exported, from `tracing.otlp.endpoint` and OpenTelemetry's environment variables.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { RawValue } from '../entries.ts'
import { ENDPOINT_FROM_ENVIRONMENT } from '../settings/tracing.ts'
import type { Environment } from '../sources.ts'
import { INTEGER_MAX, integer, OtelVariables, oneOf, type Parser } from './variables.ts'

/** The configuration of the span exporter. */
export interface TraceExport {
  /** The URLs to try, in order. The next one is used after a 404. */
  readonly urls: readonly [string, ...string[]]
  readonly protocol: 'http/protobuf' | 'http/json'
  /** These are secrets. */
  readonly headers: Readonly<Record<string, string>>
  readonly compression: 'gzip' | 'none'
  /** The time limit for the export of one batch, including retries. */
  readonly timeoutMs: number
  /** PEM texts, named as in `node:tls`. */
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string }
  /** Resource attributes that override the broker's own. */
  readonly resource: Readonly<Record<string, string>>
  readonly queuedSpansMax: number
  readonly batchSpansMax: number
  readonly batchDelayMs: number
  readonly spanLimits: {
    readonly attributeCountLimit: number
    readonly attributeValueLengthLimit: number
    readonly linkCountLimit: number
  }
}

export interface TracingInput {
  /** The value of `tracing.otlp.endpoint`. */
  readonly endpoint: string
  /** Whether `tracing.sample.ratio` is configured, which overrides the sampler variables. */
  readonly hasSampleRatio: boolean
  readonly environment: Environment
  /** Throws the system's errors. */
  readonly readFile: (path: string) => Uint8Array
}

export interface Tracing {
  /** Null if tracing is disabled. */
  readonly traceExport: TraceExport | null
  /** The value of `tracing.sample.ratio` that the sampler variables imply, if any. */
  readonly sampleRatio: RawValue | null
  readonly notes: readonly string[]
}

const TRACES_PATH = '/v1/traces'
const DEFAULT_COLLECTOR = 'http://localhost:4318'
const DEFAULT_TIMEOUT_MS = 10_000
/** About 8 MB, or several seconds of slow and failed requests at the rate limit. */
const DEFAULT_QUEUED_SPANS = 8_192
/** The spans of a trace are queued together. */
const QUEUED_SPANS_MIN = 16
const QUEUED_SPANS_MAX = 262_144
const DEFAULT_BATCH_SPANS = 512
const DEFAULT_BATCH_DELAY_MS = 1_000
const DEFAULT_COUNT_LIMIT = 128

/** Why the broker does not read a variable. The first match applies. */
const UNUSED_REASONS: readonly (readonly [RegExp, string])[] = [
  [/^OTEL_(EXPORTER_(OTLP_METRICS?|PROMETHEUS)|METRICS?)_/, 'metrics are not exported over OTLP; scrape /metrics'],
  [/^OTEL_(EXPORTER_OTLP_LOGS|LOGS|LOGRECORD|BLRP)_/, 'logs are not exported over OTLP; collect them from stderr'],
  [/^OTEL_EXPORTER_OTLP_(\w+_)?INSECURE$/, 'the scheme of the endpoint decides whether TLS is used'],
  [/^OTEL_PROPAGATORS$/, "the broker always reads the record header traceparent, and no other format's headers"],
  [/^OTEL_LOG_LEVEL$/, 'log.level decides what the broker logs']
]

/**
 * Only the setting starts an export, and no variable is ever an error, because a platform may inject these variables
 * into every container.
 */
export function readTracing(input: TracingInput): Tracing {
  const variables = new OtelVariables(input.environment)
  const destination = input.endpoint === '' ? null : readDestination(input, variables)
  if (destination === null || 'variable' in destination) {
    return { traceExport: null, sampleRatio: null, notes: notesWithoutTracing(input.environment, destination) }
  }
  const { urls, sampleRatio } = destination
  const traceExport: TraceExport = {
    urls,
    ...readRequestOptions(variables),
    tls: readTls(variables, urls[0], input.readFile),
    resource: readResource(variables),
    ...readBatching(variables),
    spanLimits: readSpanLimits(variables)
  }
  const notes = variables.notes(name => unusedReasonOf(name) ?? 'the broker does not read this variable')
  return { traceExport, sampleRatio, notes }
}

/** A variable that disables tracing. `state` completes a sentence that begins with its name. */
interface DisabledBy {
  readonly variable: string
  readonly state: string
}

/** Names every variable, including those that were read before tracing turned out to be disabled. */
function notesWithoutTracing(environment: Environment, cause: DisabledBy | null): readonly string[] {
  const variables = new OtelVariables(cause === null ? environment : { ...environment, [cause.variable]: '' })
  if (cause !== null) variables.remark(`tracing.otlp.endpoint has no effect: ${cause.variable} ${cause.state}`)
  const remedy = cause === null ? `; to enable it, set tracing.otlp.endpoint=${ENDPOINT_FROM_ENVIRONMENT}` : ''
  return variables.notes(name => unusedReasonOf(name) ?? `tracing is disabled${remedy}`)
}

function unusedReasonOf(name: string): string | undefined {
  return UNUSED_REASONS.find(([pattern]) => pattern.test(name))?.[1]
}

/** The names of an exporter option, in order of precedence. */
function exporterOption(option: string): readonly [traces: string, general: string] {
  return [`OTEL_EXPORTER_OTLP_TRACES_${option}`, `OTEL_EXPORTER_OTLP_${option}`]
}

/** Reads the variables that can disable tracing. */
function readDestination(
  { endpoint, hasSampleRatio }: TracingInput,
  variables: OtelVariables
): (Pick<TraceExport, 'urls'> & Pick<Tracing, 'sampleRatio'>) | DisabledBy {
  if (variables.read(['OTEL_SDK_DISABLED'], oneOf(['true', 'false'])) === 'true') {
    return { variable: 'OTEL_SDK_DISABLED', state: 'is true' }
  }
  if (readExporter(variables) === 'none') return { variable: 'OTEL_TRACES_EXPORTER', state: 'is none' }
  if (hasSampleRatio) variables.ignore([SAMPLER, SAMPLER_ARGUMENT], 'tracing.sample.ratio has precedence')
  const sampler = variables.read([SAMPLER], oneOf(SAMPLERS))
  if (sampler?.endsWith('always_off')) return { variable: SAMPLER, state: `is ${sampler}` }
  const urls = readUrls(endpoint, variables)
  return 'variable' in urls ? urls : { urls, sampleRatio: readSampleRatio(sampler, variables) }
}

function readExporter(variables: OtelVariables): 'otlp' | 'none' | null {
  return variables.read<'otlp' | 'none'>(['OTEL_TRACES_EXPORTER'], (text, name) => {
    const exporters = new Set(text.toLowerCase().split(/\s*,\s*/))
    if (exporters.has('none') && exporters.size === 1) return { value: 'none' }
    if (!exporters.has('otlp')) return { reason: 'only otlp and none are supported, so spans are exported over OTLP' }
    if (exporters.size > 1) variables.remark(`of the exporters in ${name}, only otlp is used`)
    return { value: 'otlp' }
  })
}

const SAMPLER = 'OTEL_TRACES_SAMPLER'
const SAMPLER_ARGUMENT = 'OTEL_TRACES_SAMPLER_ARG'
/** The span of a request has no parent, so a parent-based sampler behaves as its root sampler does. */
const SAMPLERS = ['always_on', 'always_off', 'traceidratio'].flatMap(name => [name, `parentbased_${name}`])

function readSampleRatio(sampler: string | null, variables: OtelVariables): RawValue | null {
  if (!sampler?.endsWith('traceidratio')) variables.ignore([SAMPLER_ARGUMENT], 'only a traceidratio sampler uses it')
  if (sampler === null) return null
  const ratio = variables.read([SAMPLER_ARGUMENT], text => {
    const value = Number(text)
    return value >= 0 && value <= 1 ? { value } : { reason: 'the value must be a number, 0 … 1' }
  })
  return { text: String(ratio ?? 1), where: `environment variable ${ratio === null ? SAMPLER : SAMPLER_ARGUMENT}` }
}

function readUrls(endpoint: string, variables: OtelVariables): TraceExport['urls'] | DisabledBy {
  const names = exporterOption('ENDPOINT')
  if (endpoint !== ENDPOINT_FROM_ENVIRONMENT) {
    const remedy = `set it to ${ENDPOINT_FROM_ENVIRONMENT} to use the endpoint from the environment`
    variables.ignore(names, `tracing.otlp.endpoint has precedence; ${remedy}`)
    return urlsOfSetting(new URL(endpoint))
  }
  // An invalid endpoint has no fallback, which would send the credentials in the headers to another server.
  const urls = variables.read<TraceExport['urls'] | DisabledBy>(names, (text, name) => {
    const url = /^https?:\/\//i.test(text) ? URL.parse(text) : null
    if (url === null) return { value: { variable: name, state: `must be a URL such as ${DEFAULT_COLLECTOR}` } }
    if (!succeeds(() => decodeURIComponent(`${url.username}:${url.password}`)))
      return { value: { variable: name, state: 'has a % in its credentials; write it as %25' } }
    return { value: [name === names[0] ? url.href : withTracesPath(url)] }
  })
  return urls ?? [DEFAULT_COLLECTOR + TRACES_PATH]
}

/** The setting is a base URL. Operators sometimes configure the full traces URL instead, so that is the fallback. */
function urlsOfSetting(url: URL): TraceExport['urls'] {
  const path = url.pathname.replace(/\/+$/, '')
  if (path.endsWith(TRACES_PATH)) return [url.href]
  return path === '' ? [withTracesPath(url)] : [withTracesPath(url), url.href]
}

function withTracesPath(base: URL): string {
  const url = new URL(base)
  url.pathname = url.pathname.replace(/\/+$/, '') + TRACES_PATH
  return url.href
}

const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/
const HEADER_VALUE = /^[\t\x20-\x7e\x80-\xff]+$/

/** A timeout of 0 means no limit. */
const timeout: Parser<number> = (text, name) => (/^0+$/.test(text) ? { value: INTEGER_MAX } : integer(0)(text, name))

function readRequestOptions(
  variables: OtelVariables
): Pick<TraceExport, 'protocol' | 'headers' | 'compression' | 'timeoutMs'> {
  const protocol = oneOf(
    ['http/protobuf', 'http/json'],
    'only http/protobuf and http/json are supported, which a collector usually accepts on port 4318'
  )
  const headersOf = (name: string): (readonly [string, string])[] =>
    Object.entries(variables.pairs(name, (key, value) => HEADER_NAME.test(key) && HEADER_VALUE.test(value))).map(
      ([key, value]) => [key.toLowerCase(), value]
    )
  return {
    protocol: variables.read(exporterOption('PROTOCOL'), protocol) ?? 'http/protobuf',
    // As in the JavaScript SDK, the headers for traces are added to the general ones.
    headers: Object.fromEntries(exporterOption('HEADERS').toReversed().flatMap(headersOf)),
    compression: variables.read(exporterOption('COMPRESSION'), oneOf(['gzip', 'none'])) ?? 'none',
    timeoutMs: Math.min(
      variables.read(exporterOption('TIMEOUT'), timeout) ?? DEFAULT_TIMEOUT_MS,
      variables.read(['OTEL_BSP_EXPORT_TIMEOUT'], timeout) ?? INTEGER_MAX
    )
  }
}

function readTls(variables: OtelVariables, url: string, readFile: TracingInput['readFile']): TraceExport['tls'] {
  const names = ['CERTIFICATE', 'CLIENT_CERTIFICATE', 'CLIENT_KEY'].map(exporterOption)
  if (!url.startsWith('https:')) variables.ignore(names.flat(), 'the endpoint does not use https')
  const pemFile: Parser<{ readonly name: string; readonly pem: string }> = (path, name) => {
    try {
      const pem = Buffer.from(readFile(path)).toString()
      return pem.includes('-----BEGIN ') ? { value: { name, pem } } : { reason: 'the file is not in PEM format' }
    } catch (error) {
      return { reason: `the file cannot be read (${(error as NodeJS.ErrnoException).code ?? 'error'})` }
    }
  }
  const [ca, cert, key] = names.map(each => variables.read(each, pemFile))
  const trust = ca ? { ca: ca.pem } : {}
  if (cert && key) {
    if (succeeds(() => new X509Certificate(cert.pem).checkPrivateKey(createPrivateKey(key.pem))))
      return { ...trust, cert: cert.pem, key: key.pem }
    variables.remark(`${cert.name} and ${key.name} have no effect: they are not a certificate and its unencrypted key`)
    return trust
  }
  const unpaired = cert ?? key
  if (unpaired) variables.remark(`${unpaired.name} has no effect: a client certificate and its key must both be set`)
  return trust
}

function succeeds(check: () => unknown): boolean {
  try {
    return Boolean(check())
  } catch {
    return false
  }
}

function readResource(variables: OtelVariables): TraceExport['resource'] {
  const serviceName = variables.read(['OTEL_SERVICE_NAME'], value => ({ value }))
  return {
    ...variables.pairs('OTEL_RESOURCE_ATTRIBUTES'),
    ...(serviceName !== null && { 'service.name': serviceName })
  }
}

function readBatching(
  variables: OtelVariables
): Pick<TraceExport, 'queuedSpansMax' | 'batchSpansMax' | 'batchDelayMs'> {
  const queuedSpansMax =
    variables.read(['OTEL_BSP_MAX_QUEUE_SIZE'], integer(QUEUED_SPANS_MIN, QUEUED_SPANS_MAX)) ?? DEFAULT_QUEUED_SPANS
  return {
    queuedSpansMax,
    batchSpansMax:
      variables.read(['OTEL_BSP_MAX_EXPORT_BATCH_SIZE'], integer(1, queuedSpansMax)) ??
      Math.min(DEFAULT_BATCH_SPANS, queuedSpansMax),
    batchDelayMs: variables.read(['OTEL_BSP_SCHEDULE_DELAY'], integer(0)) ?? DEFAULT_BATCH_DELAY_MS
  }
}

function readSpanLimits(variables: OtelVariables): TraceExport['spanLimits'] {
  const attributeLimit = (limit: string, min: number): number | null =>
    variables.read([`OTEL_SPAN_ATTRIBUTE_${limit}_LIMIT`, `OTEL_ATTRIBUTE_${limit}_LIMIT`], integer(min))
  return {
    attributeCountLimit: attributeLimit('COUNT', 0) ?? DEFAULT_COUNT_LIMIT,
    attributeValueLengthLimit: attributeLimit('VALUE_LENGTH', 1) ?? Number.POSITIVE_INFINITY,
    linkCountLimit: variables.read(['OTEL_SPAN_LINK_COUNT_LIMIT'], integer(0)) ?? DEFAULT_COUNT_LIMIT
  }
}
