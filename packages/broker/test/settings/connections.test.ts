import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { pathToFileURL } from 'node:url'
import { apiVersionsApi, encodeRequestFrame, produceApi } from '@streambus/protocol'
import { freePort, startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { expect, onTestFinished, test } from 'vitest'
import { batchOf } from '../data-plane.ts'
import { brokerWith, ON_FILES } from './configured-broker.ts'

const SASL = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.jaas.config': 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";'
}

/** Resolves with a socket on which the broker has responded to an ApiVersions request, and has received `rest`. */
async function dial({ bootstrap }: TestBroker, rest: readonly number[] = []): Promise<net.Socket> {
  const socket = net.connect(Number(bootstrap.split(':')[1]), '127.0.0.1').on('error', () => {})
  onTestFinished(() => void socket.destroy())
  const frame = encodeRequestFrame({ api: apiVersionsApi, version: 0, correlationId: 1, clientId: 'c', body: {} })
  socket.write(Buffer.concat([...frame, Buffer.from(rest)]))
  await once(socket, 'data')
  return socket
}

test.for([
  ['request.stall.ms', {}, [0, 0, 0, 100, 0]],
  ['authentication.timeout.ms', SASL, []]
] as const)('%s closes a connection that makes no progress', async ([name, config, bytes]) => {
  const { broker, pass } = await brokerWith({ ...config, [name]: 3_000 })
  const socket = await dial(broker, bytes)
  await pass(2_000)
  expect(socket.closed).toBe(false)
  await pass(5_000)
  await expect.poll(() => socket.closed).toBe(true)
})

test('sasl.server.max.receive.size limits a request before the login', async () => {
  const { broker } = await brokerWith({ ...SASL, 'sasl.server.max.receive.size': 0x400 })
  const [allowed, tooLarge] = [await dial(broker), await dial(broker)]
  allowed.write(Buffer.from([0, 0, 4, 0]))
  tooLarge.write(Buffer.from([0, 0, 4, 1]))
  await expect.poll(() => tooLarge.closed).toBe(true)
  expect(allowed.closed).toBe(false)
})

test('queued.max.requests limits the requests of a connection that are in flight', async () => {
  const { disk, send, logOf, pass } = await brokerWith({ 'queued.max.requests': 3 })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['x']) }] }]
  const resume = disk.stallSyncs()
  const responses = Array.from({ length: 5 }, () => send(produceApi, { acks: -1, timeoutMs: 60_000, topicData }))
  await expect.poll(() => logOf().logEndOffset).toBeGreaterThanOrEqual(3)
  await pass(100)
  const acceptedCount = logOf().logEndOffset
  resume()
  await Promise.all(responses)
  expect([acceptedCount, logOf().logEndOffset]).toEqual([3, 5])
})

test('cluster.advertised.listener is the address of the broker in the metadata quorum', async () => {
  const port = await freePort()
  const [bound, advertised] = [`127.0.0.1:${port}`, `localhost:${port}`]
  const first = await startBroker({
    memory: true,
    config: { 'cluster.listener': bound, 'cluster.advertised.listener': advertised }
  })
  onTestFinished(first.kill)
  const second = await startBroker({
    memory: true,
    config: { 'node.id': 2, 'cluster.listener': `127.0.0.1:${await freePort()}`, 'cluster.join': bound }
  })
  onTestFinished(second.kill)
  await expect.poll(() => second.broker.parts!.quorum.members.map(({ address }) => address)).toContain(advertised)
})

test('a token names its user in the configured claim, and a withdrawn key is rejected after the refresh', async () => {
  const directory = tempDir('jwks')
  onTestFinished(() => directory.remove())
  const publishKey = async () => {
    const { publicKey, privateKey } = await generateKeyPair('ES256')
    fs.writeFileSync(
      `${directory.path}/keys`,
      JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: 'k' }] })
    )
    return privateKey
  }
  const key = await publishKey()
  const { broker, pass, whileTimePasses } = await brokerWith(
    {
      'http.listener': '127.0.0.1:0',
      'listener.name.http.sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(`${directory.path}/keys`).href,
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.sub.claim.name': 'email',
      'sasl.oauthbearer.jwks.endpoint.refresh.ms': 120_000
    },
    ON_FILES
  )
  const statusOf = async (claims: object) => {
    const jwt = new SignJWT({ iss: 'issuer', aud: 'kafka', ...claims }).setExpirationTime('1h')
    const token = await jwt.setProtectedHeader({ alg: 'ES256', kid: 'k' }).sign(key)
    return (
      await whileTimePasses(fetch(`${broker.httpUrl}/topics/t`, { headers: { authorization: `Bearer ${token}` } }))
    ).status
  }
  expect([await statusOf({ sub: 'ann' }), await statusOf({ email: 'ann' })]).toEqual([401, 200])
  await publishKey()
  await pass(120_000)
  expect(await statusOf({ email: 'bob' })).toBe(401)
})
