import { createDecipheriv, hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { startBroker, startCluster, type TestCluster, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { sign, signedUrl } from '../src/signed-urls.ts'
import { cli, GATEWAY, get, post, stream } from './http.ts'

const SIGNING_KEY = 'k'.repeat(32)
const SCOPE = { topic: 't', key: null, clientId: null }
const CONFIG = { ...GATEWAY, 'http.signing.keys': SIGNING_KEY, 'connection.failed.authentication.delay.ms': 0 }
const directory = tempDir('revocation')
afterAll(() => directory.remove())

const as = (user: string, password = 'secret') => ({ Authorization: `Basic ${btoa(`${user}:${password}`)}` })
const signedBy = async (base: string, login = {}): Promise<string> =>
  (await post(`${base}/topics/t/signed-urls`, '', login)).body.url

describe('in a cluster with SCRAM users', () => {
  let cluster: TestCluster
  let bases: string[]
  const statuses = (path: string, login = {}) =>
    Promise.all(bases.map(async base => (await get(base + path, login)).status))
  beforeAll(async () => {
    const users = ['deleted', 'changed', 'kept'].map(name => `SCRAM-SHA-512=[name=${name},password=secret]\n`)
    writeFileSync(`${directory.path}/users`, users.join(''))
    const logins = {
      'listener.name.http.sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'scram.users.file': `${directory.path}/users`
    }
    cluster = await startCluster(3, { memory: true, config: { ...CONFIG, ...logins }, topics: ['t'] })
    bases = cluster.brokers.map(({ httpUrl }) => httpUrl)
  })
  beforeEach(() => expect.poll(() => statuses('/topics/t', as('kept'))).toEqual([200, 200, 200]))
  afterAll(() => cluster?.stop())

  test.for([
    ['deleted', 'user delete deleted --yes'],
    ['changed', 'user set-password changed --generate']
  ] as const)('the URLs, streams and cached logins of a user end on every broker: %s', async ([user, command]) => {
    const [url, otherUrl] = [await signedBy(bases[0]!, as(user)), await signedBy(bases[0]!, as('kept'))]
    expect(await statuses(url)).toEqual([200, 200, 200])
    const opening = bases.flatMap(base => [
      stream(`${base}${url}&from=latest`),
      stream(`${base}/topics/t?from=latest`, as(user))
    ])
    const streams = await Promise.all(opening)
    await cli(cluster.bootstrap, command)
    await expect.poll(() => statuses(url), { interval: 10 }).toEqual([401, 401, 401])
    expect((await post(`${bases[1]}/topics/t`, 'v', as(user))).status).toBe(401)
    await post(`${bases[1]}/topics/t`, 'v', as('kept'))
    for (const { ended, events, values } of streams) {
      await ended
      expect([values(), events.at(-1)]).toMatchObject([[], { event: 'failure', data: { error: 'unauthorized' } }])
    }
    expect(await statuses(otherUrl)).toEqual([200, 200, 200])
  })

  test('a URL without a password id, as 0.3.0 signs it, works', async () => {
    const signature = sign(SIGNING_KEY, SCOPE, { principal: 'User:gone', host: '', expiresMs: Date.now() + 60_000 })
    expect(await statuses(signedUrl(SCOPE, signature))).toEqual([200, 200, 200])
  })

  test('a signature begins with the elements that 0.3.0 reads', async () => {
    const bytes = Buffer.from((await signedBy(bases[0]!, as('kept'))).split('signature=')[1]!, 'base64url')
    const decipher = createDecipheriv('aes-256-gcm', hash('sha256', SIGNING_KEY, 'buffer'), bytes.subarray(0, 12))
    decipher.setAAD(Buffer.from('["t",null,null]')).setAuthTag(bytes.subarray(12, 28))
    const elements = JSON.parse(`${decipher.update(bytes.subarray(28)).toString()}${decipher.final().toString()}`)
    expect(elements.slice(0, 3)).toEqual(['User:kept', '127.0.0.1', expect.any(Number)])
  })
})

test('a URL ends with a PLAIN user or its password, and an anonymous one when logins are required', async () => {
  const start = (users: string) => {
    const logins = {
      'listener.name.http.sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${users};`
    }
    return startBroker({ memory: true, topics: ['t'], config: { ...CONFIG, ...(users !== '' && logins) } })
  }
  await using open = await start('')
  await using before = await start('user_kept="secret" user_changed="secret" user_deleted="secret"')
  await using after = await start('user_kept="secret" user_changed="other"')
  const urls = [await signedBy(open.httpUrl)]
  for (const user of ['kept', 'changed', 'deleted']) urls.push(await signedBy(before.httpUrl, as(user)))
  const responses = await Promise.all(urls.map(url => get(after.httpUrl + url)))
  expect(responses.map(({ status }) => status)).toEqual([401, 200, 401, 401])
})
