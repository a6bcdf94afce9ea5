import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import https from 'node:https'
import net from 'node:net'
import { pathToFileURL } from 'node:url'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cli, GATEWAY, get, open, post, send, stream, valuesOf } from './http.ts'

const directory = tempDir('gateway')
afterAll(() => directory.remove())

describe('without logins', () => {
  const SHOP = 'https://shop.example.com'
  let broker: TestBroker
  let url: string
  beforeAll(async () => {
    const config = { ...GATEWAY, 'http.allowed.origins': 'HTTPS://Shop.example.com:443/' }
    broker = await startBroker({ memory: true, config, topics: ['t'] })
    url = `${broker.httpUrl}/topics/t`
  })
  afterAll(() => broker?.stop())

  test.for([
    { Origin: 'https://other.example.com' },
    { Origin: `${SHOP}.other.example.com` },
    { Origin: 'null' },
    { Host: 'rebound.example.com:8082' }
  ] as Record<string, string>[])('a foreign page can neither write nor read: %o', async headers => {
    for (const method of ['POST', 'GET', 'OPTIONS']) {
      const response = await send(method, url, headers)
      expect(response).toMatchObject({ status: 403, body: { error: 'origin_not_allowed' } })
      expect(response.headers).not.toHaveProperty('access-control-allow-origin')
    }
    expect(valuesOf(await get(url))).toEqual([])
  })

  test.for(['HEAD', 'OPTIONS'])('%s / is a health check', async method => {
    expect((await send(method, broker.httpUrl)).status).toBe(200)
  })

  test('an allowed page gets CORS headers, also with an error', async () => {
    const allowed = { 'access-control-allow-origin': SHOP }
    const preflight = await send('OPTIONS', url, { Origin: SHOP, 'Access-Control-Request-Headers': 'idempotency-key' })
    expect(preflight.headers).toMatchObject({ ...allowed, 'access-control-allow-headers': 'idempotency-key' })
    expect(await get(`${url}x`, { Origin: SHOP })).toMatchObject({ status: 404, headers: allowed })
  })

  test.for(['localhost:1', 'streambus', 'a.b.svc.cluster.local', '[::1]:1', '10.1.1.1', 'shop.example.com'])(
    'the host name %s is accepted',
    async Host => expect((await get(url, { Host })).status).toBe(200)
  )
})

describe('with SASL and ACLs', () => {
  const auditLog = `${directory.path}/audit.log`
  const as = (user: string, password = 'se:crét') => ({
    Authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`
  })
  let broker: TestBroker
  let issuer: Awaited<ReturnType<typeof generateKeyPair>>
  const admin = (line: string) => cli(broker.bootstrap.split(',')[0]!, line)
  const urlOf = (topic: string) => `${broker.httpUrl}/topics/${topic}`
  async function bearer(sub: string, seconds: number) {
    const claims = { sub, iss: 'issuer', aud: 'kafka', exp: Math.ceil(Date.now() / 1000) + seconds }
    const token = await new SignJWT(claims).setProtectedHeader({ alg: 'ES256', kid: 'k' }).sign(issuer.privateKey)
    return { Authorization: `Bearer ${token}` }
  }

  beforeAll(async () => {
    issuer = await generateKeyPair('ES256')
    const keys = [{ ...(await exportJWK(issuer.publicKey)), kid: 'k', alg: 'ES256' }]
    writeFileSync(`${directory.path}/jwks.json`, JSON.stringify({ keys }))
    writeFileSync(
      `${directory.path}/users`,
      ['ann', 'bob'].map(name => `SCRAM-SHA-512=[name=${name},password=se:crét]\n`).join('')
    )
    const config = {
      ...GATEWAY,
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(`${directory.path}/jwks.json`).href,
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.clock.skew.seconds': 0,
      'scram.users.file': `${directory.path}/users`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'audit.log.path': auditLog
    }
    broker = await startBroker({ memory: true, config, topics: ['orders', 'revoked', 'limited', 'shared', 'secret'] })
    await admin('acl add ann read write --topic orders --topic revoked --topic limited --topic shared --topic missing')
    await admin('acl add bob write --topic shared')
  })
  afterAll(() => broker?.stop())

  test('a login is required, although another listener has none', async () => {
    const logins = [{}, as('ann', 'wrong'), as('nobody'), { Authorization: 'Bearer x' }, { Authorization: 'Digest x' }]
    for (const login of [...logins, await bearer('ann', -60)]) {
      const response = await post(urlOf('orders'), 'v', login)
      expect(response).toMatchObject({ status: 401, headers: { 'www-authenticate': expect.stringContaining('Basic') } })
    }
    expect((await post(urlOf('orders'), 'v', as('ann'))).status).toBe(200)
    expect(valuesOf(await get(urlOf('orders'), await bearer('ann', 60)))).toEqual(['v'])
    expect(readFileSync(auditLog, 'utf8')).toMatch(/authentication_failed.*"HTTP".*"ann"/)
  })

  test('pipelined guesses are not checked', async () => {
    const attempts = async () =>
      (await broker.registry.getSingleMetric('streambus_authentication_attempts_total')!.get()).values[0]!.value
    const before = await attempts()
    const socket = net.connect(Number(new URL(broker.httpUrl).port), '127.0.0.1')
    const guess = (index: number) =>
      `GET /topics/orders HTTP/1.1\r\nHost: a\r\nAuthorization: ${as('ann', `${index}`).Authorization}\r\n\r\n`
    socket.write(Array.from({ length: 50 }, (_, index) => guess(index)).join(''))
    await once(socket, 'data')
    socket.destroy()
    expect(await attempts()).toBe(before + 1)
  })

  test('ACLs apply, are audited, and hide whether a topic exists', async () => {
    for (const topic of ['secret', 'unknown']) {
      expect((await post(urlOf(topic), 'v', as('ann'))).status).toBe(403)
      expect((await get(urlOf(topic), as('ann'))).status).toBe(403)
    }
    expect((await get(urlOf('shared'), as('bob'))).status).toBe(403)
    expect((await post(`${urlOf('shared')}/signed-urls`, '', as('bob'))).status).toBe(403)
    expect((await post(urlOf('missing'), 'v', as('ann'))).body.message).toContain('do not allow creating')
    expect(readFileSync(auditLog, 'utf8')).toMatch(/"denied".*"User:ann".*"WRITE".*"secret"/)
  })

  test("one user's idempotency key does not suppress another's record", async () => {
    for (const user of ['ann', 'bob']) await post(urlOf('shared'), 'v', { ...as(user), 'Idempotency-Key': '1' })
    expect(valuesOf(await get(urlOf('shared'), as('ann')))).toEqual(['v', 'v'])
  })

  test('a signed URL reads only its topic and key, until the signing key is deleted', async () => {
    for (const key of ['a b', 'c']) await post(`${urlOf('orders')}?key=${encodeURIComponent(key)}`, key, as('ann'))
    const url = broker.httpUrl + (await post(`${urlOf('orders')}/signed-urls?key=a+b`, '', as('ann'))).body.url
    expect(valuesOf(await get(url))).toEqual(['a b'])
    const changed = [url.replace('a+b', 'c'), url.replace('key=a+b&', ''), url.replace('orders', 'shared')]
    for (const other of [...changed, `${url}&client_id=x`, url.slice(0, -4)]) {
      const { status, headers } = await get(other)
      expect([status, headers['www-authenticate']], other).toEqual([401, undefined])
    }
    expect((await post(url, 'v')).status).toBe(400)
    expect((await post(url.replace('?', '/signed-urls?'))).status).toBe(400)
    await admin('config delete broker default http.signing.keys')
    expect((await get(url)).status).toBe(401)
  })

  test('a stream ends when its token or signed URL expires, and a URL does not outlive its token', async () => {
    const token = await bearer('ann', 2)
    const { url, expires_at_ms } = (await post(`${urlOf('orders')}/signed-urls`, '', token)).body
    expect(expires_at_ms).toBeLessThan(Date.now() + 4000)
    for (const events of [await stream(urlOf('orders'), token), await stream(broker.httpUrl + url)]) {
      await events.ended
      expect(events.events.at(-1)).toMatchObject({ event: 'failure', data: { error: 'unauthorized' } })
    }
    expect((await get(broker.httpUrl + url)).body.message).toContain('expired')
    expect((await get(urlOf('orders'), token)).status).toBe(401)
  })

  test('a revoked ACL ends a stream before its next record', async () => {
    const { url } = (await post(`${urlOf('revoked')}/signed-urls`, '', as('ann'))).body
    const events = await stream(broker.httpUrl + url)
    await admin('acl add ann read --deny --topic revoked')
    await broker.produce('revoked', 'v')
    await events.ended
    expect(events.events.map(({ event }) => event)).toEqual(['status', 'failure'])
  })

  test('quotas reject requests and slow streams down, and the client is accounted', async () => {
    await admin('quota set --user ann --client-id slow --produce 1KB --fetch 1KB')
    const url = `${urlOf('limited')}?client_id=slow`
    expect((await post(url, 'x'.repeat(70_000), as('ann'))).status).toBe(200)
    const { status, headers } = await post(url, 'rejected', as('ann'))
    expect([status, Number(headers['retry-after']) > 30]).toEqual([429, true])
    await post(urlOf('limited'), 'second', as('ann'))
    const events = await stream(url, as('ann'))
    await events.until(1)
    expect((await get(url, as('ann'))).status).toBe(429)
    const reconnected = await stream(url, as('ann'))
    await reconnected.ended
    expect([reconnected.response.statusCode, reconnected.events[0]?.event]).toEqual([200, 'unavailable'])
    expect(events.values()).toHaveLength(1)
    events.close()
    await admin('quota set --user ann --client-id search --fetch 1KB')
    await post(urlOf('limited'), 'x'.repeat(70_000), as('ann'))
    const search = async () => (await get(`${urlOf('limited')}?client_id=search&key=none`, as('ann'))).status
    expect([await search(), await search()]).toEqual([200, 429])
    const { body } = await get(`${broker.adminUrl}/api/v1/clients?client_id=slow`)
    expect(body.clients).toMatchObject([{ user: 'ann', topics: [{ is_producer: true, is_consumer: true }] }])
    const text = await broker.registry.metrics()
    expect(text).toMatch(/streambus_gateway_requests_total\{method="POST",route="\/topics\/\{topic\}",status="429"\} 1/)
    const { values } = await broker.registry.getSingleMetric('streambus_gateway_post_duration_seconds')!.get()
    expect(values.at(-1)?.value).toBeGreaterThan(0)
  })
})

test('accepts no kind of login that every Kafka listener rejects, unless it is enabled for the gateway', async () => {
  writeFileSync(`${directory.path}/one-user`, 'SCRAM-SHA-512=[name=ann,password=secret]\n')
  const config = {
    ...GATEWAY,
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'scram.users.file': `${directory.path}/one-user`,
    'listener.name.sasl_plaintext.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(`${directory.path}/jwks.json`).href,
    'sasl.oauthbearer.expected.issuer': 'issuer',
    'sasl.oauthbearer.expected.audience': 'kafka'
  }
  const statusWith = async (more: object) => {
    await using broker = await startBroker({ memory: true, config: { ...config, ...more } })
    return (await post(`${broker.httpUrl}/topics/t`, 'v', { Authorization: `Basic ${btoa('ann:secret')}` })).status
  }
  expect(await statusWith({})).toBe(401)
  expect(await statusWith({ 'listener.name.http.sasl.enabled.mechanisms': 'SCRAM-SHA-512' })).toBe(200)
  const own = { listeners: 'PLAINTEXT://127.0.0.1:0', 'listener.name.http.sasl.enabled.mechanisms': 'OAUTHBEARER' }
  expect(await statusWith(own), 'mechanisms of its own require a login').toBe(401)
})

test('limits the connections of an address, and a silent one does not delay the shutdown', async () => {
  const config = { ...GATEWAY, 'max.connections.per.ip': 1, 'shutdown.grace.ms': 600_000 }
  const broker = await startBroker({ memory: true, config })
  const silent = net.connect(Number(new URL(broker.httpUrl).port), '127.0.0.1').resume()
  await once(silent, 'connect')
  await expect(send('HEAD', broker.httpUrl)).rejects.toThrow(/hang up|ECONNRESET/)
  await Promise.all([broker.stop(), once(silent, 'close')])
})

test('a secure broker requires TLS and a login', async () => {
  await using broker = await startBroker({ secure: true, config: GATEWAY, topics: ['t'] })
  const { ca, username, password } = broker.credentials!
  const statusOf = (options: object) =>
    new Promise((resolve, reject) => {
      https
        .get(`${broker.httpUrl}/topics/t`, { ca, agent: false, ...options }, each => resolve(each.resume().statusCode))
        .on('error', reject)
    })
  expect([await statusOf({}), await statusOf({ auth: `${username}:${password}` })]).toEqual([401, 200])
  expect((await get(`${broker.httpUrl.replace('https', 'http')}/topics/t`)).body.error).toBe('tls_needed')
})

test('clients that do not read are disconnected once they hold too much memory', async () => {
  const topics = { t: { config: { 'max.message.bytes': 9_000_000 } } }
  await using broker = await startBroker({
    memory: true,
    config: { ...GATEWAY, 'output.bytes.max': 2_000_000 },
    topics
  })
  const url = `${broker.httpUrl}/topics/t`
  await post(url, 'x'.repeat(8_000_000))
  await post(url, 'small')
  const unread = (await open('GET', url)).on('error', () => {})
  expect(valuesOf(await get(`${url}/partitions/0?from=1&wait_ms=20000`))).toEqual(['small'])
  const metrics = await broker.registry.metrics()
  expect(metrics.match(/^streambus_gateway_slow_readers_total .*/m)?.[0]).toBe('streambus_gateway_slow_readers_total 1')
  unread.destroy()
})
