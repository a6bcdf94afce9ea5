import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import net from 'node:net'
import { gunzipSync } from 'node:zlib'
import { makeCertificate } from '@streambus/base/certificates'
import { nodeClock } from '@streambus/base/node'
import { createBrokerMetrics } from '@streambus/metrics'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import type { SpanSpec } from '../../../src/observability/traces/request-spans.ts'
import type { SpanSink } from '../../../src/observability/traces/span-exporter.ts'
import { openTracing } from '../../../src/observability/traces/tracing.ts'
import { capturedLog } from '../captured-log.ts'

const SPAN: SpanSpec = { name: 'publish t', startMs: 1, endMs: 2, attributes: {}, links: [], error: null }
const IDS = { traceId: '0af7651916cd43dd8448eb211c80319c', spanIds: ['b7ad6b7169203331', 'b7ad6b7169203332'] }

const servers: { close(): unknown; closeAllConnections?: () => void }[] = []
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.close()
    server.closeAllConnections?.()
  }
})

async function listening<Server extends net.Server | http.Server>(server: Server): Promise<string> {
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  servers.push(server)
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function open(endpoint: string, environment?: Record<string, string>, files: Record<string, string> = {}) {
  const flags = { 'tracing.otlp.endpoint': endpoint }
  const readFile = (path: string): Buffer => Buffer.from(files[path] ?? '')
  const { traceExport, notes } = await loadConfig({
    flags,
    readFile,
    ...(environment !== undefined && { environment })
  })
  const metrics = createBrokerMetrics()
  const { log, lines } = capturedLog()
  const who = { version: '0', environment: 'test', brokerId: 1, clusterId: 'c', clock: nodeClock }
  const sink = await openTracing({ ...who, traceExport, metrics, log, repeated: new RepeatedLines(nodeClock) })
  const counted = (): number[] =>
    ['exported', 'failed', 'dropped', 'left_out'].map(result => metrics.cells.otelSpans.child(result).value)
  return { sink: sink as SpanSink, metrics, lines, counted, notes }
}

describe('every result', () => {
  test('starts at zero, even without tracing', async () => {
    const { sink, metrics } = await open('')
    expect(sink).toBeNull()
    expect(metrics.cells.otelSpans.size).toBe(4)
  })
})

describe('a shutdown', () => {
  test('waits for a slow collector', async () => {
    const url = await listening(
      http.createServer((request, response) => {
        request.resume().on('end', () => setTimeout(() => response.end(), 50))
      })
    )
    const { sink, metrics, counted } = await open(url)
    expect(sink.emit([SPAN, SPAN], IDS)).toBe(true)
    expect(metrics.cells.otelQueueSize.child('traces').value).toBe(2)
    await sink.close(60_000)
    expect(counted()).toEqual([2, 0, 0, 0])
    const { otelQueueSize, otelExport, otelExportErrors } = metrics.cells
    expect([otelQueueSize.child('traces').value, otelExportErrors.child('traces').value]).toEqual([0, 0])
    expect(otelExport.child('traces').count).toBe(1)
    expect(otelExport.child('traces').sum).toBeGreaterThan(0.04)
  })

  test.each([
    ['hangs', () => net.createServer(() => {})],
    ['is not there', null]
  ])('ends in time when the collector %s; unsent spans are counted and logged as failed', async (_, make) => {
    const reporter = net.createServer()
    const free = await listening(reporter)
    if (make === null) await new Promise(resolve => reporter.close(resolve))
    const { sink, counted, lines } = await open(make === null ? free : await listening(make()))
    sink.emit([SPAN, SPAN], IDS)
    await sink.close(100)
    expect(counted()).toEqual([0, 2, 0, 0])
    expect(sink.emit([SPAN], IDS)).toBe(false)
    expect(counted()).toEqual([0, 2, 1, 0])
    const logged = lines.filter(({ fields }) => fields['event'] === 'spans_not_exported')
    expect(logged).toHaveLength(1)
    expect(logged[0]?.fields).toMatchObject({ count: 2, collector: expect.stringMatching(/^http:\/\/127/) })
    // The exporter itself would retry for ten seconds, and then report its own error.
    expect(logged[0]?.fields['reason']).toContain('within 100 ms of the shutdown')
  })

  test('logs a rejected export once', async () => {
    const url = await listening(
      http.createServer((_, response) => response.writeHead(403, 'Forbidden').end('the token pa55word is unknown'))
    )
    const { sink, metrics, counted, lines } = await open(`${url}/guarded/by/a/path`)
    sink.emit([SPAN], IDS)
    await sink.close(60_000)
    expect(metrics.cells.otelExportErrors.child('traces').value).toBe(1)
    expect(counted()).toEqual([0, 1, 0, 0])
    expect(lines.filter(({ level }) => level === 'warn')).toHaveLength(1)
    expect(lines.at(-1)?.fields).toMatchObject({ event: 'spans_not_exported', reason: 'Forbidden', status: 403 })
    expect(JSON.stringify(lines)).not.toMatch(/guarded|pa55word/)
  })
})

describe('a collector', () => {
  /** A collector that accepts spans at the given paths, and sends the given response. */
  async function collector(knows: RegExp, responseBody = Buffer.alloc(0)) {
    const taken: { readonly path: string; readonly body: string }[] = []
    const url = await listening(
      http.createServer((request, response) => {
        const path = request.url ?? ''
        void request.toArray().then((chunks: Buffer[]) => {
          if (knows.test(path)) taken.push({ path, body: Buffer.concat(chunks).toString('latin1') })
          response
            .writeHead(knows.test(path) ? 200 : 404, { 'Content-Type': 'application/x-protobuf' })
            .end(responseBody)
        })
      })
    )
    return { url, taken }
  }

  test.each([
    ['has its API below a path, as with every OpenTelemetry SDK', '/otlp', /^\/otlp\/v1\/traces$/],
    ['is named with the address for spans', '/v1/traces', /^\/v1\/traces$/],
    ['has an address for spans that is its own', '/guarded/by/a/path', /^\/guarded\/by\/a\/path$/]
  ])('that %s gets every span', async (_, path, knows) => {
    const { url, taken } = await collector(knows)
    const { sink, counted } = await open(url + path)
    sink.emit([SPAN], IDS)
    await sink.close(60_000)
    expect(taken).toHaveLength(1)
    expect(counted()).toEqual([1, 0, 0, 0])
  })

  test('that rejects some spans of a batch makes them count as failed', async () => {
    // ExportTraceServiceResponse { partial_success { rejected_spans: 1, error_message: "x" } }
    const { url } = await collector(/traces/, Buffer.from('0a050801120178', 'hex'))
    const { sink, counted, lines } = await open(url)
    sink.emit([SPAN, SPAN], IDS)
    await sink.close(60_000)
    expect(counted()).toEqual([1, 1, 0, 0])
    expect(lines.at(-1)?.fields).toMatchObject({ event: 'spans_not_exported', count: 1, reason: 'x' })
  })

  test('receives the attributes from the OpenTelemetry environment variables', async () => {
    const { url, taken } = await collector(/traces/)
    vi.stubEnv('OTEL_SERVICE_NAME', 'orders-broker')
    vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'team=checkout')
    const { sink } = await open(url)
    vi.unstubAllEnvs()
    sink.emit([SPAN], IDS)
    await sink.close(60_000)
    expect(taken[0]?.body).toMatch(/orders-broker/)
    expect(taken[0]?.body).toMatch(/team.*checkout/s)
    expect(taken[0]?.body).toMatch(/c-1/)
  })
})

describe("OpenTelemetry's variables", () => {
  interface Received {
    readonly url: string | undefined
    readonly headers: http.IncomingHttpHeaders
    readonly body: Buffer
  }

  function recordInto(received: Received[], responseBody = ''): http.RequestListener {
    return (request, response) => {
      void request.toArray().then((chunks: Buffer[]) => {
        received.push({ url: request.url, headers: request.headers, body: Buffer.concat(chunks) })
        response.end(responseBody)
      })
    }
  }

  test('choose the collector, the headers, the encoding and the span limits', async () => {
    const received: Received[] = []
    const rejection = JSON.stringify({ partialSuccess: { rejectedSpans: '1' } })
    const url = await listening(http.createServer(recordInto(received, rejection)))
    const { sink, counted, lines, notes } = await open('env', {
      OTEL_EXPORTER_OTLP_ENDPOINT: `${url}/pa55word?key=pa55word`,
      OTEL_EXPORTER_OTLP_HEADERS: 'Authorization=Bearer%20pa55word, Tenant=all, Content-Type=text/plain',
      OTEL_EXPORTER_OTLP_TRACES_HEADERS: 'tenant=traces',
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
      OTEL_EXPORTER_OTLP_COMPRESSION: 'gzip',
      OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '3'
    })
    sink.emit([{ ...SPAN, attributes: { topic: 'orders' } }, SPAN], IDS)
    await sink.close(60_000)
    const headers = { authorization: 'Bearer pa55word', tenant: 'traces', 'content-type': 'application/json' }
    expect(received).toMatchObject([{ url: '/pa55word/v1/traces?key=pa55word', headers }])
    const span = { traceId: IDS.traceId, attributes: [{ key: 'topic', value: { stringValue: 'ord' } }] }
    expect(JSON.parse(gunzipSync(received[0]?.body ?? '').toString())).toMatchObject({
      resourceSpans: [{ scopeSpans: [{ spans: [span, {}] }] }]
    })
    expect([counted(), notes]).toEqual([[1, 1, 0, 0], []])
    expect(JSON.stringify(lines)).not.toContain('pa55word')
  })

  test('size the queue and the batches, and set the delay of a batch', async () => {
    const received: Received[] = []
    const { sink, counted } = await open(await listening(http.createServer(recordInto(received))), {
      OTEL_BSP_MAX_QUEUE_SIZE: '17',
      OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '16',
      OTEL_BSP_SCHEDULE_DELAY: '3600000'
    })
    expect(Array.from({ length: 18 }, () => sink.emit([SPAN], IDS)).indexOf(false)).toBe(17)
    await expect.poll(counted).toEqual([16, 0, 1, 0])
    // The default delay would have exported the last span by now.
    await new Promise(resolve => setTimeout(resolve, 1_200))
    expect(received).toHaveLength(1)
    await sink.close(60_000)
    expect(counted()).toEqual([17, 0, 1, 0])
  })

  test('limit the time for which a collector may hang', async () => {
    const url = await listening(net.createServer(() => {}))
    const { sink, lines } = await open(url, { OTEL_EXPORTER_OTLP_TIMEOUT: '50' })
    sink.emit([SPAN], IDS)
    await sink.close(5_000)
    expect(lines.at(-1)?.fields).toMatchObject({ event: 'spans_not_exported', reason: 'Request timed out' })
  })

  test.each([
    ['a private CA and a client certificate', { CERTIFICATE: 'ca', CLIENT_CERTIFICATE: 'cert', CLIENT_KEY: 'key' }, 1],
    ['no CA', { CLIENT_CERTIFICATE: 'cert', CLIENT_KEY: 'key' }, 0],
    ['no client certificate', { CERTIFICATE: 'ca' }, 0],
    ['a corrupt key', { CERTIFICATE: 'ca', CLIENT_CERTIFICATE: 'cert', CLIENT_KEY: 'corrupt' }, 0]
  ])('with %s decide whether a collector with mutual TLS is reached', async (_, options, exportedCount) => {
    const validity = { fromMs: nodeClock.wallMs(), days: 1 }
    const authority = makeCertificate({ commonName: 'CA', authority: null, ...validity })
    const { key, certificate: cert } = makeCertificate({
      commonName: 'c',
      authority,
      hosts: ['127.0.0.1'],
      ...validity
    })
    const files = { ca: authority.certificate, cert, key }
    const url = await listening(https.createServer({ ...files, requestCert: true }, recordInto([])))
    const variables = Object.entries(options).map(([name, file]) => [`OTEL_EXPORTER_OTLP_${name}`, file] as const)
    const { sink, counted } = await open(url.replace('http:', 'https:'), Object.fromEntries(variables), {
      ...files,
      corrupt: '-----BEGIN PRIVATE KEY-----'
    })
    sink.emit([SPAN], IDS)
    await sink.close(exportedCount === 0 ? 300 : 60_000)
    expect(counted()).toEqual([exportedCount, 1 - exportedCount, 0, 0])
  })
})

test('a full queue drops a trace as a whole', async () => {
  const { sink, counted } = await open(await listening(net.createServer(() => {})))
  const trace = Array.from({ length: 1_000 }, () => SPAN)
  const taken = Array.from({ length: 10 }, () => sink.emit(trace, IDS))
  expect(taken).toEqual([true, true, true, true, true, true, true, true, false, false])
  sink.countSkipped(5)
  await sink.close(0)
  expect(counted()).toEqual([0, 8_000, 2_000, 5])
})
