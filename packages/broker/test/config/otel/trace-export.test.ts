import { makeCertificate } from '@streambus/base/certificates'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'

type Texts = Readonly<Record<string, string>>

const CLIENT = makeCertificate({ commonName: 'client', authority: null, fromMs: 1_700_000_000_000, days: 1 })
const FILES: Texts = {
  '/ca.pem': '-----BEGIN CERTIFICATE-----ca',
  '/client.pem': CLIENT.certificate,
  '/client.key': CLIENT.key,
  '/ca.der': 'binary'
}

function readFile(path: string): Buffer {
  const text = FILES[path]
  if (text === undefined) throw Object.assign(new Error(path), { code: 'ENOENT' })
  return Buffer.from(text)
}

async function load(endpoint: string, environment: Texts, flags: Texts = {}) {
  const config = await loadConfig({ flags: { 'tracing.otlp.endpoint': endpoint, ...flags }, environment, readFile })
  return { ...config, ratio: config.values['tracing.sample.ratio'] }
}

/** What the OpenTelemetry Operator injects into a pod, and what Kubernetes adds for the collector's service. */
const INJECTED = {
  OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4317',
  OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc',
  OTEL_METRICS_EXPORTER: 'otlp',
  OTEL_TRACES_EXPORTER: 'otlp',
  OTEL_TRACES_SAMPLER: 'parentbased_always_on',
  OTEL_COLLECTOR_SERVICE_HOST: '10.0.0.1',
  OTEL_COLLECTOR_PORT: 'tcp://10.0.0.1:4317'
}

describe('the export', () => {
  test('is not started by variables, and a note says how to start it', async () => {
    const { traceExport, notes, ratio } = await load('', INJECTED)
    expect([traceExport, ratio]).toEqual([undefined, 0.001])
    expect(notes).toEqual([
      'OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL, OTEL_TRACES_EXPORTER, OTEL_TRACES_SAMPLER have no effect: tracing is disabled; to enable it, set tracing.otlp.endpoint=env',
      'OTEL_METRICS_EXPORTER has no effect: metrics are not exported over OTLP; scrape /metrics'
    ])
  })

  test.each([
    ['OTEL_SDK_DISABLED', 'TRUE', 'is true'],
    ['OTEL_TRACES_EXPORTER', 'none', 'is none'],
    ['OTEL_TRACES_SAMPLER', 'parentbased_always_off', 'is parentbased_always_off'],
    ['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', 'collector:4317', 'must be a URL such as http://localhost:4318'],
    ['OTEL_EXPORTER_OTLP_ENDPOINT', 'http://ann:p%ss@collector', 'has a % in its credentials; write it as %25']
  ])('is disabled by %s=%s', async (name, value, reason) => {
    const { traceExport, notes } = await load('env', { [name]: value, OTEL_SERVICE_NAME: 'a' })
    expect(traceExport).toBeUndefined()
    expect(notes).toEqual([
      `tracing.otlp.endpoint has no effect: ${name} ${reason}`,
      'OTEL_SERVICE_NAME has no effect: tracing is disabled'
    ])
  })
})

describe('the URL', () => {
  const [general, traces] = ['OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_TRACES_ENDPOINT']

  test.each([
    [{}, 'http://localhost:4318/v1/traces'],
    [{ [general]: 'http://c:4318', [traces]: ' ' }, 'http://c:4318/v1/traces'],
    [{ [general]: 'https://c/my/' }, 'https://c/my/v1/traces'],
    [{ [general]: 'http://c/v1/traces' }, 'http://c/v1/traces/v1/traces'],
    [{ [traces]: 'http://c:4318' }, 'http://c:4318/'],
    [{ [traces]: 'http://c/spans/' }, 'http://c/spans/']
  ])('of %o is %s, as the specification requires', async (environment, url) => {
    const { traceExport, notes, values } = await load('env', environment)
    expect([traceExport?.urls, notes, values['tracing.otlp.endpoint']]).toEqual([[url], [], 'env'])
  })

  test('for traces overrides the general one, and the setting overrides both', async () => {
    const environment = { [general]: 'http://a', [traces]: 'http://b' }
    expect(await load('env', environment)).toMatchObject({
      traceExport: { urls: ['http://b/'] },
      notes: [`${general} has no effect: ${traces} has precedence`]
    })
    expect(await load('http://c', environment)).toMatchObject({
      traceExport: { urls: ['http://c/v1/traces'] },
      notes: [expect.stringContaining(`${traces}, ${general} have no effect: tracing.otlp.endpoint has precedence`)]
    })
  })
})

describe('the sampler', () => {
  test.each([
    ['always_on', '', 1],
    ['traceidratio', '', 1],
    ['ParentBased_TraceIdRatio', '0.25', 0.25],
    ['traceidratio', '0.0000001', 1e-7],
    ['traceidratio', '0', 0],
    ['xray', '0.5', 0.001]
  ])('%s with the argument "%s" sets tracing.sample.ratio to %d', async (sampler, argument, ratio) => {
    expect(await load('env', { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: argument })).toMatchObject({
      ratio
    })
  })

  test('is overridden by the setting', async () => {
    expect(await load('env', { OTEL_TRACES_SAMPLER: 'always_off' }, { 'tracing.sample.ratio': '0.5' })).toMatchObject({
      ratio: 0.5,
      traceExport: {},
      notes: ['OTEL_TRACES_SAMPLER has no effect: tracing.sample.ratio has precedence']
    })
  })
})

test.each([
  ['OTEL_SDK_DISABLED', '1', 'must be one of true, false'],
  ['OTEL_TRACES_EXPORTER', 'zipkin', 'only otlp and none'],
  ['OTEL_TRACES_SAMPLER_ARG', '0.5', 'only a traceidratio sampler'],
  ['OTEL_EXPORTER_OTLP_PROTOCOL', 'grpc', 'only http/protobuf and http/json'],
  ['OTEL_EXPORTER_OTLP_COMPRESSION', 'zstd', 'must be one of gzip, none'],
  ['OTEL_EXPORTER_OTLP_TIMEOUT', '10s', 'must be an integer'],
  ['OTEL_EXPORTER_OTLP_INSECURE', 'true', 'the scheme of the endpoint'],
  ['OTEL_EXPORTER_OTLP_CERTIFICATE', '/missing', 'cannot be read (ENOENT)'],
  ['OTEL_EXPORTER_OTLP_CERTIFICATE', '/ca.der', 'not in PEM format'],
  ['OTEL_EXPORTER_OTLP_CLIENT_KEY', '/client.key', 'must both be set'],
  ['OTEL_BSP_MAX_EXPORT_BATCH_SIZE', '8193', '1 … 8192'],
  ['OTEL_EXPORTER_OTLP_METRICS_ENDPOINT', 'http://m', 'scrape /metrics'],
  ['OTEL_LOGS_EXPORTER', 'otlp', 'collect them from stderr'],
  ['OTEL_EXPORTER_OTLP_ENDPIONT', 'http://c', 'does not read this variable']
])('%s=%s changes nothing, and a note says why', async (name, value, reason) => {
  const [before, after] = [await load('https://c', {}), await load('https://c', { [name]: value })]
  expect([after.traceExport, after.ratio]).toEqual([before.traceExport, before.ratio])
  expect(after.notes).toEqual([expect.stringContaining(`${name} has no effect: `)])
  expect(after.notes[0]).toContain(reason)
})

test('the shorter of the two timeouts applies, and 0 means no limit', async () => {
  const timeoutOf = async (exporter: string, processor: string) => {
    const environment = { OTEL_EXPORTER_OTLP_TIMEOUT: exporter, OTEL_BSP_EXPORT_TIMEOUT: processor }
    return (await load('env', environment)).traceExport?.timeoutMs
  }
  expect([await timeoutOf('', ''), await timeoutOf('60000', ''), await timeoutOf('0', '500')]).toEqual([
    10_000, 60_000, 500
  ])
})

test('an invalid header is skipped, and named only by its position', async () => {
  const { traceExport, notes } = await load('env', {
    OTEL_EXPORTER_OTLP_HEADERS: 'Authorization: pa55word,key=YQ==,a=pa55word%0A,b=pa55word%,'
  })
  expect(traceExport?.headers).toEqual({ key: 'YQ==' })
  expect(notes).toEqual([expect.stringContaining('entries of OTEL_EXPORTER_OTLP_HEADERS have no effect: 1, 3, 4;')])
  expect(notes.join()).not.toContain('pa55word')
})

/** For each supported variable, a valid value that differs from the default and from the other values. */
const EFFECTIVE: Texts = {
  OTEL_SDK_DISABLED: 'true',
  OTEL_TRACES_EXPORTER: 'none',
  OTEL_TRACES_SAMPLER: 'traceidratio',
  OTEL_TRACES_SAMPLER_ARG: '0.5',
  OTEL_SERVICE_NAME: 'orders',
  OTEL_RESOURCE_ATTRIBUTES: 'team=checkout',
  OTEL_EXPORTER_OTLP_ENDPOINT: 'https://pa55word@a',
  OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://b/pa55word',
  OTEL_EXPORTER_OTLP_HEADERS: 'a=pa55word',
  OTEL_EXPORTER_OTLP_TRACES_HEADERS: 'b=pa55word',
  OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
  OTEL_EXPORTER_OTLP_TRACES_COMPRESSION: 'gzip',
  OTEL_EXPORTER_OTLP_TIMEOUT: '1',
  OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: '2',
  OTEL_EXPORTER_OTLP_CERTIFICATE: '/ca.pem',
  OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: '/client.pem',
  OTEL_EXPORTER_OTLP_CLIENT_KEY: '/client.key',
  OTEL_BSP_SCHEDULE_DELAY: '3',
  OTEL_BSP_MAX_QUEUE_SIZE: '100',
  OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '10',
  OTEL_ATTRIBUTE_COUNT_LIMIT: '4',
  OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT: '5',
  OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '6',
  OTEL_SPAN_LINK_COUNT_LIMIT: '0'
}

test('in any environment, each variable has an effect or is named in a note, and no note has a value', async () => {
  const values = Object.entries({ ...EFFECTIVE, OTEL_UNKNOWN: 'x' }).map(
    ([name, value]) => [name, fc.constantFrom(value, value, 'pa55word')] as const
  )
  const environments = fc.record(Object.fromEntries(values), { requiredKeys: [] })
  const property = fc.property(fc.constantFrom('', 'env', 'https://c'), environments, async (endpoint, drawn) => {
    const environment = drawn as Texts
    const { traceExport, ratio, notes } = await load(endpoint, environment)
    expect(notes.join()).not.toContain('pa55word')
    const named = new Set(notes.join(' ').match(/OTEL_\w+/g))
    for (const name of Object.keys(environment).filter(each => !named.has(each))) {
      const without = await load(endpoint, { ...environment, [name]: '' })
      expect([without.traceExport, without.ratio], name).not.toEqual([traceExport, ratio])
    }
  })
  await fc.assert(property, { numRuns: 100 })
})

test('a corrupt client certificate, and a queue that is too small for one trace, are named in notes', async () => {
  const { traceExport, notes } = await load('https://collector', {
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: '/ca.pem',
    OTEL_EXPORTER_OTLP_CLIENT_KEY: '/client.key',
    OTEL_BSP_MAX_QUEUE_SIZE: '2'
  })
  expect([traceExport?.tls, traceExport?.queuedSpansMax]).toEqual([{}, 8_192])
  expect(notes.join()).toMatch(/CLIENT_CERTIFICATE and \w+_CLIENT_KEY have no effect/)
  expect(notes.join()).toContain('OTEL_BSP_MAX_QUEUE_SIZE has no effect')
})
