// Checks encryption, virtual-host addressing, clock skew and Object Lock against MinIO, in `npm run test:long minio`.
import { createHash, randomUUID } from 'node:crypto'
import { nodeClock } from '@streambus/base/node'
import { type ObjectStore, probeStore } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import aws4 from 'aws4'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { testStore } from './test-store.ts'

/** Creates a bucket. `send` makes a request to it without the store's client. */
async function newBucket(bucketHeaders = {}) {
  const { url } = await testStore()
  const { host, origin, port } = new URL(new URL(url).searchParams.get('endpoint') ?? '')
  const bucket = randomUUID()
  const send = async (method: string, suffix: string, body = '', extraHeaders = {}): Promise<Response> => {
    const headers = { 'Content-MD5': createHash('md5').update(body).digest('base64'), ...extraHeaders }
    const request = aws4.sign({
      service: 's3',
      host,
      method,
      path: `/${bucket}${suffix}`,
      headers,
      ...(body && { body })
    })
    const response = await fetch(`${origin}${request.path}`, request as RequestInit)
    if (!response.ok) throw new Error(`HTTP ${response.status}: ${await response.text()}`)
    return response
  }
  const open = async (query = '', endpoint = origin): Promise<ObjectStore> => {
    const store = await openStore(`s3://${bucket}/p?endpoint=${endpoint}${query}`)
    onTestFinished(() => store.close())
    return store
  }
  await send('PUT', '', '', bucketHeaders)
  return { send, open, origin, port }
}

describe.skipIf(process.env['TEST_MINIO'] === undefined)('MinIO', () => {
  test.each([
    ['AES256', ''],
    ['aws:kms', '&sse-kms-key-id=test-key&sse-bucket-key=true']
  ])('encrypts with %s, and a reader needs no parameter', async (sse, more) => {
    const { open, send } = await newBucket()
    const store = await open(`&sse=${sse}${more}`)
    await probeStore(store, 'x')
    await store.put('a', [Buffer.from('bytes')])
    expect((await send('HEAD', '/p/a')).headers.get('x-amz-server-side-encryption')).toBe(sse)
    expect(String(await (await open()).get('a'))).toBe('bytes')
    expect(await store.versioning?.()).toBeNull()
  })

  test('rejects an unknown KMS key', async () => {
    const { open } = await newBucket()
    await expect(probeStore(await open('&sse=aws:kms&sse-kms-key-id=typo'), 'x')).rejects.toThrow(
      'Check sse-kms-key-id'
    )
  })

  test('accepts virtual-host addressing', async () => {
    const { open, origin, port } = await newBucket()
    // With MinIO as the proxy, the bucket's host name needs no DNS entry.
    vi.stubEnv('NODE_USE_ENV_PROXY', '1')
    vi.stubEnv('http_proxy', origin)
    for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined)
    const store = await open('&addressing=virtual', `http://localhost:${port}`)
    await expect(probeStore(store, 'x')).resolves.toBeUndefined()
  })

  test.each([3_600_000, -3_600_000])('accepts a large upload despite a clock skew of %i ms', async skewMs => {
    const store = await (await newBucket()).open()
    const wallMs = vi.spyOn(nodeClock, 'wallMs').mockImplementation(() => Date.now() + skewMs)
    onTestFinished(() => wallMs.mockRestore())
    await store.put('a', [Buffer.alloc(16 << 20)])
    expect((await store.get('a')).length).toBe(16 << 20)
  })

  test('passes the probe under Object Lock, and reports the lifecycle rule', async () => {
    const { open, send } = await newBucket({ 'x-amz-bucket-object-lock-enabled': 'true' })
    const retention = '<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention>'
    const lock = `<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>${retention}</Rule>`
    await send('PUT', '?object-lock', `<ObjectLockConfiguration>${lock}</ObjectLockConfiguration>`)
    const store = await open()
    await probeStore(store, 'x')
    expect(await store.versioning?.()).toEqual({ lifecycle: 'keeps', days: null })
    const rule = [
      '<Status>Enabled</Status><Filter><Prefix>p/</Prefix></Filter>',
      '<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>',
      '<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>'
    ].join('')
    await send('PUT', '?lifecycle', `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`)
    await probeStore(store, 'x')
    expect(await store.versioning?.()).toEqual({ lifecycle: 'expires', days: 7 })
  })
})
