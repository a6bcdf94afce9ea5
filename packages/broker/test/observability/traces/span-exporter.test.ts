import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import net from 'node:net'
import { nodeClock } from '@streambus/base/node'
import { createBrokerMetrics } from '@streambus/metrics'
import { afterEach, describe, expect, test, vi } from 'vitest'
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

async function open(endpoint: string) {
  const metrics = createBrokerMetrics()
  const { log, lines } = capturedLog()
  const who = { version: '0', environment: 'test', brokerId: 1, clusterId: 'c', clock: nodeClock }
  const sink = await openTracing({ ...who, endpoint, metrics, log, repeated: new RepeatedLines(nodeClock) })
  const counted = (): number[] =>
    ['exported', 'failed', 'dropped', 'left_out'].map(result => metrics.cells.otelSpans.child(result).value)
  return { sink: sink as SpanSink, metrics, lines, counted }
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
    const probe = net.createServer()
    const free = await listening(probe)
    if (make === null) await new Promise(resolve => probe.close(resolve))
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

test('a full queue drops a trace as a whole', async () => {
  const { sink, counted } = await open(await listening(net.createServer(() => {})))
  const trace = Array.from({ length: 1_000 }, () => SPAN)
  const taken = Array.from({ length: 10 }, () => sink.emit(trace, IDS))
  expect(taken).toEqual([true, true, true, true, true, true, true, true, false, false])
  sink.countSkipped(5)
  await sink.close(0)
  expect(counted()).toEqual([0, 8_000, 2_000, 5])
})
