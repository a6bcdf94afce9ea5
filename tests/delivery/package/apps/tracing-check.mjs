// Checks the trace propagation of docs/QUEUE-RECIPES.md: each attempt is a child of the span that added its job.
import assert from 'node:assert/strict'
import { SpanStatusCode, trace } from '@opentelemetry/api'
import { NodeSDK } from '@opentelemetry/sdk-node'
import { InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace'
import { Queue } from 'streambus/queue'
import { startBroker } from 'streambus/testkit'
import { traced, traceHeaders } from './tracing.mjs'

const exporter = new InMemorySpanExporter()
const spanProcessors = [new SimpleSpanProcessor({ exporter })]
// Without the empty lists, the SDK would export metrics and logs over the network.
new NodeSDK({ spanProcessors, metricReaders: [], logRecordProcessors: [], autoDetectResources: false }).start()
const broker = await startBroker({ memory: true })
const queue = new Queue('emails', { ...broker.clients.queue, backoff: 0 })
const handler = ({ data, attempt }) => assert.ok(data === 'untraced' || attempt === 2)
await queue.work(traced(queue.name, handler), { onFailed() {} }).ready()

const requestId = await trace.getTracer('web').startActiveSpan('request', async span => {
  await queue.add('traced', { headers: traceHeaders() })
  return span.spanContext().spanId
})
await broker.waitForLag('emails', { timeoutMs: 60_000 })
await queue.add('untraced')
await broker.waitForLag('emails', { timeoutMs: 60_000 })
const spans = exporter.getFinishedSpans().map(span => [span.parentSpanContext?.spanId, span.status.code])
assert.deepEqual(spans, [
  [requestId, SpanStatusCode.ERROR],
  [requestId, SpanStatusCode.UNSET],
  [undefined, SpanStatusCode.UNSET]
])
await queue.close()
await broker.stop()
