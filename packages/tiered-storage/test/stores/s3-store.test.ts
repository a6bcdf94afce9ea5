import { randomBytes } from 'node:crypto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, type MockResponse, MockS3, s3Error } from '../../../../tests/sim/kit/mock-s3.ts'
import { listAll } from '../../../../tests/sim/kit/sim-store.ts'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { probeStore } from '../../src/probe.ts'
import type { Environment } from '../../src/stores/s3-config.ts'
import { openS3Store } from '../../src/stores/s3-store.ts'
import { parseStoreUrl, type S3Location } from '../../src/stores/store-url.ts'

const BYTES = [Buffer.from('bytes')]

/** Deadlines follow the manual clock, and backoffs, which are shorter than any deadline, are skipped. */
async function opened(env: Environment = { ...MOCK_KEYS, AWS_REGION: 'us-east-1' }, parameters = '') {
  const mock = await new MockS3().start()
  const manual = new ManualClock()
  const clock = {
    monotonicMs: () => manual.monotonicMs(),
    wallMs: () => manual.wallMs(),
    after(ms: number, run: () => void) {
      if (ms >= 2_000) return manual.after(ms, run)
      const immediate = setImmediate(run)
      return { cancel: () => clearImmediate(immediate) }
    }
  }
  const outcomes: string[] = []
  const location = parseStoreUrl(`${mock.url('p')}${parameters}`) as S3Location
  const store = await openS3Store(location, { clock, env, onRequest: ({ outcome }) => void outcomes.push(outcome) })
  onTestFinished(() => {
    store.close()
    mock.stop()
  })
  const respondOnce = (...responses: MockResponse[]) => void (mock.intercept = () => responses.shift())
  return { mock, manual, store, outcomes, respondOnce }
}

test.each<[string, MockResponse]>([
  ['the bucket does not exist', s3Error(404, 'NoSuchBucket')],
  ['the access key is unknown', s3Error(403, 'InvalidAccessKeyId')],
  ['the secret key is wrong', s3Error(403, 'SignatureDoesNotMatch')],
  ['the session token has expired', s3Error(400, 'ExpiredToken')],
  ['Synchronize both with NTP', { ...s3Error(403, 'RequestTimeTooSkewed'), headers: { date: '' } }],
  ['Put region=eu-west-1', { status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } }],
  ['Put region=eu-west-2', s3Error(400, 'AuthorizationHeaderMalformed', '', '<Region>eu-west-2</Region>')],
  ['did not respond as an S3 API', { status: 404, body: 'no such page' }],
  ['did not respond as an S3 API', { status: 200, headers: { 'content-type': 'text/html' }, body: '<html>' }],
  ['rejected the request: bad ***.', s3Error(400, 'InvalidArgument', `bad ${MOCK_KEYS.AWS_ACCESS_KEY_ID}`)]
])('an error says "%s", and is not retried', async (text, response) => {
  const { store, mock } = await opened()
  mock.intercept = () => response
  for (const send of [
    () => store.get('a'),
    () => store.put('a', BYTES),
    () => listAll(store),
    () => store.delete(['a'])
  ])
    await expect(send()).rejects.toThrow(text)
  expect(mock.requests).toHaveLength(4)
})

test.each([
  ['put', 's3:PutObject'],
  ['get', 's3:GetObject'],
  ['list', 's3:ListBucket'],
  ['delete', 's3:DeleteObject']
])('the probe names the permission that %s lacks', async (denied, permission) => {
  const { store, mock } = await opened()
  mock.intercept = ({ operation }) => (operation === denied ? s3Error(403, 'AccessDenied') : undefined)
  await expect(probeStore(store, 'x')).rejects.toThrow(new RegExp(`^the ${denied} check failed.*Grant ${permission}`))
})

test('a 403 for a missing key is not-found only if a list confirms it', async () => {
  const { store, mock, respondOnce } = await opened()
  respondOnce(s3Error(403, 'AccessDenied'))
  await expect(store.get('a')).rejects.toMatchObject({ kind: 'not-found' })
  mock.intercept = () => s3Error(403, 'AccessDenied')
  await expect(store.get('a')).rejects.toThrow('s3:ListBucket')
})

test("without a configured region, the bucket's is used", async () => {
  const { store, mock, respondOnce } = await opened(MOCK_KEYS)
  respondOnce({ status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } })
  await store.put('a', BYTES)
  expect(mock.requests[1]?.headers.authorization).toContain('/eu-west-1/s3/')
})

test('throttling, a failure inside a 200 and a bad digest are retried, three times at most', async () => {
  const { store, mock, outcomes, respondOnce } = await opened()
  const inside = { ...s3Error(200, 'InternalError'), headers: { etag: 'e' } }
  respondOnce({ status: 429 }, inside, s3Error(400, 'BadDigest'))
  await store.put('a', BYTES)
  expect(outcomes.splice(0)).toEqual(['throttled', 'unavailable', 'unavailable', 'ok'])
  expect(Object.keys(mock.requests[0]?.headers ?? {}).filter(name => name.includes('checksum'))).toEqual([])
  mock.intercept = () => s3Error(503, 'SlowDown')
  await expect(store.get('a')).rejects.toMatchObject({ kind: 'unavailable' })
  expect(outcomes).toEqual(Array(4).fill('throttled'))
})

test('half a response times out, and is retried on a new connection', async () => {
  const { store, mock, manual } = await opened()
  await store.put('a', BYTES)
  const halfSent = new Promise(resolve => {
    mock.intercept = (_, raw) => {
      mock.intercept = () => undefined
      raw.writeHead(200, { 'content-length': 5 }).write('by', () => setImmediate(() => setImmediate(resolve)))
      return null
    }
  })
  const read = store.get('a')
  await halfSent
  manual.advance(2_000)
  expect(String(await read)).toBe('bytes')
  const [put, first, second] = mock.requests.map(({ clientPort }) => clientPort)
  expect([first === put, second === put]).toEqual([true, false])
})

test('a large PUT without a response is retried after seconds, whatever its size', async () => {
  const { store, mock, manual, outcomes } = await opened()
  const received = new Promise(resolve => {
    mock.intercept = () => {
      mock.intercept = () => undefined
      setImmediate(resolve)
      return null
    }
  })
  const put = store.put('a', [Buffer.alloc(5 << 20, 1), Buffer.alloc(9, 2)])
  await received
  manual.advance(10_100)
  await put
  expect(outcomes).toEqual(['unavailable', 'ok'])
  expect((await store.get('a', { start: (5 << 20) - 1, length: 2 })).join()).toBe('1,2')
})

test('concurrent large responses stay intact, with and without a length, through one read buffer', async () => {
  const { store, mock } = await opened()
  const bodies = Array.from({ length: 4 }, () => randomBytes(3 << 20))
  mock.intercept = (_, raw) => {
    const at = Number(raw.req.url?.at(-1))
    const body = bodies[at] as Buffer
    raw.writeHead(200, at % 2 === 0 ? { 'content-length': body.length } : {}).end(body)
    return null
  }
  const received = await Promise.all(bodies.map((_, at) => store.get(`key${at}`)))
  expect(received.map((bytes, at) => bytes.equals(bodies[at] as Buffer))).toEqual([true, true, true, true])
})

test.each(['a lost response', 'a 409', 'a 501'])('a conditional put succeeds after %s', async fault => {
  const { store, mock } = await opened()
  mock.intercept = (request, raw) => {
    if (request.operation !== 'put') return undefined
    mock.intercept = () => undefined
    if (fault === 'a 409') return s3Error(409, 'ConditionalRequestConflict')
    if (fault === 'a 501') return s3Error(501, 'NotImplemented')
    mock.respond(request)
    raw.destroy()
    return null
  }
  await store.put('a', BYTES, { ifAbsent: true })
  expect(String(await store.get('a'))).toBe('bytes')
})

test('a wrong range and an incomplete list are errors', async () => {
  const { store, respondOnce } = await opened()
  respondOnce({ status: 206, headers: { 'content-range': 'bytes 0-1/5' }, body: 'by' })
  await expect(store.get('a', { start: 1, length: 2 })).rejects.toThrow('another range')
  respondOnce({ status: 200, body: '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>' })
  await expect(listAll(store)).rejects.toThrow('cannot be listed completely')
})

test('container credentials are cached, and refreshed before they expire', async () => {
  const { store, mock, manual } = await opened({})
  const source = await new MockS3().start()
  onTestFinished(() => source.stop())
  source.intercept = () => {
    const Expiration = new Date(manual.wallMs() + 3_600_000).toISOString()
    const keys = { AccessKeyId: 'a', SecretAccessKey: 's', Token: `token-${source.requests.length}`, Expiration }
    return { status: 200, body: JSON.stringify(keys) }
  }
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', source.endpoint)
  const token = () => store.put('a', BYTES).then(() => mock.requests.at(-1)?.headers['x-amz-security-token'])
  expect([await token(), await token()]).toEqual(['token-1', 'token-1'])
  manual.advance(3_400_000)
  await expect.poll(token).toBe('token-2')
})

test.each(['Date', 'ServerTime'])("the signing time follows the store's clock in %s", async field => {
  const { store, mock, manual, outcomes } = await opened()
  for (const skewHours of [2, -2, 0]) {
    const now = new Date(manual.wallMs() + skewHours * 3_600_000)
    const body = field === 'Date' ? '' : `<ServerTime>${now.toISOString()}</ServerTime>`
    const rejection = {
      ...s3Error(403, 'RequestTimeTooSkewed', '', body),
      headers: field === 'Date' ? { date: now.toUTCString() } : {}
    }
    mock.intercept = ({ headers }) =>
      headers['x-amz-date'] === now.toISOString().replace(/[:-]|\.\d+/g, '') ? undefined : rejection
    await Promise.all([store.put('a', BYTES), store.put('b', BYTES)])
    await store.get('a')
    expect(outcomes.splice(0).sort()).toEqual(['ok', 'ok', 'ok', 'unavailable', 'unavailable'])
  }
})

const SSE = 'x-amz-server-side-encryption'

test.each([
  ['&sse=AES256', { [SSE]: 'AES256' }],
  [
    '&sse=aws:kms&sse-kms-key-id=alias/a&sse-bucket-key=true',
    { [SSE]: 'aws:kms', [`${SSE}-aws-kms-key-id`]: 'alias/a', [`${SSE}-bucket-key-enabled`]: 'true' }
  ]
])(
  '%s adds its headers to every PUT and to no other request, and the store must confirm it',
  async (query, expected) => {
    const { store, mock, respondOnce } = await opened(MOCK_KEYS, query)
    await probeStore(store, 'x')
    await store.put('a', BYTES, { ifAbsent: true })
    for (const { operation, headers } of mock.requests) {
      const sent = Object.fromEntries(Object.entries(headers).filter(([name]) => name.startsWith(SSE)))
      expect(sent).toEqual(operation === 'put' ? expected : {})
    }
    respondOnce({ status: 200, headers: { etag: 'e' } })
    await expect(store.put('a', BYTES)).rejects.toThrow('did not confirm the encryption')
  }
)

function rule(days: number, filter = '', more = ''): string {
  const expiration = `<NoncurrentVersionExpiration><NoncurrentDays>${days}</NoncurrentDays>${more}</NoncurrentVersionExpiration>`
  return `<Rule><Status>Enabled</Status><Filter>${filter}</Filter>${expiration}</Rule>`
}

test.each<[string, MockResponse | string, string, number | null]>([
  ['no rules', s3Error(404, 'NoSuchLifecycleConfiguration'), 'keeps', null],
  ['unreadable rules', s3Error(403, 'AccessDenied'), 'unknown', null],
  ['no lifecycle API', { status: 200, body: '<ListBucketResult/>' }, 'unknown', null],
  ['two rules', rule(30) + rule(7, '<Prefix>p/</Prefix>'), 'expires', 7],
  ['a rule for a part of the prefix', rule(7, '<Prefix>p/cuts/</Prefix>'), 'keeps', null],
  ['a rule for a tag', rule(7, '<Tag><Key>k</Key></Tag>'), 'keeps', null],
  ['a rule that keeps a version', rule(7, '', '<NewerNoncurrentVersions>1</NewerNoncurrentVersions>'), 'keeps', null],
  ['a disabled rule', rule(7).replace('Enabled', 'Disabled'), 'keeps', null],
  ['a transition rule', rule(7).replaceAll('Expiration', 'Transition'), 'keeps', null]
])('a versioned bucket with %s is reported without a failed request', async (_, rules, lifecycle, days) => {
  const { store, respondOnce, outcomes } = await opened()
  await store.delete(['a'])
  expect(await store.versioning?.()).toBeNull()
  respondOnce(
    { status: 204, headers: { 'x-amz-delete-marker': 'true' } },
    typeof rules === 'string'
      ? { status: 200, body: `<LifecycleConfiguration>${rules}</LifecycleConfiguration>` }
      : rules
  )
  await store.delete(['a'])
  expect(await store.versioning?.()).toEqual({ lifecycle, days })
  expect(outcomes).toEqual(['ok', 'ok', 'ok'])
})

test('missing credentials are named before any request is sent', async () => {
  const { store, mock } = await opened({})
  await expect(store.get('a')).rejects.toThrow('no AWS credentials were found')
  expect(mock.requests).toEqual([])
})
