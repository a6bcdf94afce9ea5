import { apiVersionsApi, encodeRequestFrame } from '@streambus/protocol'
import { describe, expect, test } from 'vitest'
import type { AnyHandler } from '../../../src/handlers/handler.ts'
import { HandlerRegistry } from '../../../src/handlers/registry.ts'
import type { Exchange, RequestIdentity } from '../../../src/net/pipeline/exchange.ts'
import { Pipeline } from '../../../src/net/pipeline/pipeline.ts'
import { RequestClock } from '../../../src/net/pipeline/request-clock.ts'
import {
  SILENT_REQUEST_REPORTER,
  type TrackedRequest,
  type TrailingBytes
} from '../../../src/net/pipeline/request-reporter.ts'

const PEER = {
  connectionId: 7,
  host: 'h',
  port: 1,
  principal: 'User:ANONYMOUS',
  software: null,
  listener: 'PLAINTEXT',
  advertised: { host: 'b', port: 9092 }
}

function setup(handle: () => unknown = () => Promise.reject(new Error('planted'))) {
  const surplus: TrailingBytes[] = []
  const closed: { reason: string; request: RequestIdentity | undefined }[] = []
  const bugs: { api: string; track: TrackedRequest }[] = []
  const failed: TrackedRequest[] = []
  const finished: TrackedRequest[] = []
  let nowMs = 100
  const clock = new RequestClock({ monotonicMs: () => nowMs++ }, true)
  clock.refresh()
  const pipeline = new Pipeline({
    registry: new HandlerRegistry([{ api: apiVersionsApi, handle } as unknown as AnyHandler]),
    reporter: {
      ...SILENT_REQUEST_REPORTER,
      trailingBytes: each => surplus.push(each),
      failed: track => failed.push(track),
      finished: track => finished.push(track)
    },
    clock,
    onBug: (api, _error, track) => bugs.push({ api, track })
  })
  const exchange: Exchange = {
    throttle() {},
    arrivedMs: 99,
    holdsBack: false,
    afterWrite: null,
    bytesAtOnce: 0,
    onSent: null,
    respond() {},
    close: (reason, _detail, request) => void closed.push({ reason, request })
  }
  const execute = (bytes: Buffer): void => pipeline.execute(bytes, PEER, exchange)
  return { execute, closed, bugs, failed, finished, surplus }
}

/** Encodes a request frame without its length field. */
function frame(apiKey: number, version: number, body = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(13)
  header.writeInt16BE(apiKey, 0)
  header.writeInt16BE(version, 2)
  header.writeInt32BE(42, 4)
  header.writeInt16BE(3, 8)
  header.write('cid', 10)
  return Buffer.concat([header, body])
}

describe('a connection that is closed because of a request', () => {
  const who = { correlationId: 42, clientId: 'cid' }

  test('identifies the request, as far as it was parsed', () => {
    const { execute, closed } = setup()
    execute(frame(999, 0))
    execute(frame(18, 3, Buffer.from([0, 9])))
    execute(Buffer.from([0, 18]))
    expect(closed).toEqual([
      { reason: 'unsupported', request: { ...who, api: 'key 999' } },
      { reason: 'malformed', request: { ...who, api: 'ApiVersions' } },
      { reason: 'malformed', request: undefined }
    ])
  })

  test.each([
    [
      'at once',
      () => {
        throw new Error('planted')
      }
    ],
    ['later', () => Promise.reject(new Error('planted'))]
  ])('whose handler threw %s also reports the request and its timestamps to onBug', async (_, handle) => {
    const { execute, closed, bugs, failed } = setup(handle)
    execute(frame(18, 0))
    await Promise.resolve().then(() => {})
    expect(closed).toEqual([{ reason: 'policy', request: { ...who, api: 'ApiVersions' } }])
    expect(bugs).toMatchObject([{ api: 'ApiVersions', track: { session: PEER, correlationId: 42 } }])
    expect(failed[0]?.handledMs).toBeGreaterThan(failed[0]?.receivedMs ?? 0)
    expect(failed[0]?.readyMs).toBeGreaterThanOrEqual(failed[0]?.handledMs ?? 0)
  })
})

test('trailing bytes after a request are reported and ignored', () => {
  const { execute, closed, finished, surplus } = setup(() => ({ errorCode: 0, apiKeys: [] }))
  execute(frame(18, 0, Buffer.from([1, 0, 0])))
  expect([closed, finished.length]).toEqual([[], 1])
  expect(surplus).toEqual([{ api: 'ApiVersions', byteCount: 3, software: null }])
})

test('a long client id is truncated to well-formed text', () => {
  const { execute, finished } = setup(() => ({ errorCode: 0, apiKeys: [] }))
  const clientId = `${'c'.repeat(254)}🚀${'d'.repeat(9_000)}`
  const request = encodeRequestFrame({ api: apiVersionsApi, version: 0, correlationId: 1, clientId, body: {} })
  execute(Buffer.concat(request).subarray(4))
  expect(finished[0]?.clientId).toBe(`${'c'.repeat(254)}\ufffd`)
})

test('a request starts at its arrival or when the previous one is handled, with one clock reading each', () => {
  const { execute, finished } = setup(() => ({ errorCode: 0, apiKeys: [] }))
  for (let i = 0; i < 3; i++) execute(frame(18, 0))
  expect(finished.map(({ receivedMs, handledMs, readyMs }) => [receivedMs, handledMs, readyMs])).toEqual([
    [100, 101, 101],
    [101, 102, 102],
    [102, 103, 103]
  ])
})
