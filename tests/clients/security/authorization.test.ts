// The console, the admin API and the schema registry apply the ACLs of the Kafka port.
import { readFileSync, writeFileSync } from 'node:fs'
import { describeAclsApi } from '@streambus/protocol'
import { startBroker, startCluster, type TestBroker, tempDir } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { run } from './cli.ts'

const TOKEN = 'a-token-of-sixteen-letters'
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const directory = tempDir('authorization')
afterAll(() => directory.remove())
writeFileSync(
  `${directory.path}/users`,
  ['root', 'bob', 'app'].map(name => `SCRAM-SHA-256=[name=${name},password=secret]\n`).join('')
)

async function cli(bootstrap: string, line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run(['-b', bootstrap, ...line.split(' ')])
  expect(exitCode, stderr).toBe(0)
  return stdout
}

/** `caller`: a user, `token`, or null for no credentials. `line`: method and path. */
async function http(url: string, caller: string | null, line: string, body?: object) {
  const [method = '', path] = line.split(' ')
  const Authorization = caller === 'token' ? `Bearer ${TOKEN}` : `Basic ${btoa(`${caller}:secret`)}`
  const headers = { 'Content-Type': 'application/json', ...(caller !== null && { Authorization }) }
  const response = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) })
  return { status: response.status, text: await response.text() }
}

const schemaOf = (name: string) => ({ schema: JSON.stringify({ type: 'record', name, fields: [] }) })

describe.each([false, true])('with admin.acl.required=%s', isRequired => {
  const auditLog = `${directory.path}/audit-${isRequired}.log`
  let broker: TestBroker
  const callAdmin = (caller: string | null, line: string, body?: object) => http(broker.adminUrl, caller, line, body)
  const status = async (...args: Parameters<typeof callAdmin>): Promise<number> => (await callAdmin(...args)).status
  const acl = (words: string): Promise<string> => cli(broker.bootstrap, `acl ${words}`)

  beforeAll(async () => {
    const config = {
      ...AUTHORIZER,
      'super.users': 'User:root;User:ANONYMOUS',
      'scram.users.file': `${directory.path}/users`,
      'admin.users': 'root:admin,bob:operate,app:read',
      'admin.tokens': TOKEN,
      'admin.acl.required': isRequired,
      'audit.log.path': auditLog,
      'schema.registry.listener': '127.0.0.1:0',
      'schema.registry.login.required': true
    }
    broker = await startBroker({ config, topics: ['pay', 'open', 'unruled'] })
    await callAdmin('root', 'POST /console/api/records', { topic: 'pay', value: 'the-record' })
    for (const name of ['pay', 'open', 'unruled'])
      await callAdmin('root', `POST /subjects/${name}-value/versions`, schemaOf(name))
    await acl('add * all --topic pay --topic open --group billing')
    await acl('add * all --subject pay- --subject open- --prefix')
    for (const principal of ['bob', 'Token:admin'])
      await acl(`add ${principal} all --deny --topic pay --subject pay-value --group billing`)
    await cli(broker.bootstrap, 'group reset-offsets billing --topic open --to-earliest --execute')
  })
  afterAll(() => broker?.stop())

  test.each(['bob', 'token'])('a DENY keeps %s from records, offsets and names', async caller => {
    expect(await status(caller, 'GET /console/api/records?topic=pay&from=oldest')).toBe(403)
    expect(await status(caller, 'POST /console/api/search?topic=pay', { from: 'oldest' })).toBe(403)
    expect(await status(caller, 'POST /console/api/records', { topic: 'pay', value: 'x' })).toBe(403)
    expect(await status(caller, 'POST /console/api/redrive?topic=pay&to=open&dry=0', {})).toBe(403)
    expect(await status(caller, 'POST /console/api/redrive?topic=open&to=pay&dry=0', {})).toBe(403)
    expect(await status(caller, 'POST /console/api/plan-moves', { id: 'billing', target: { kind: 'oldest' } })).toBe(
      404
    )
    expect(await status(caller, 'POST /console/api/records', { topic: 'open', value: null })).toBe(200)
    const lists = [
      '/api/v1/topics',
      '/api/v1/groups',
      '/console/api/topics',
      '/console/api/groups',
      '/console/api/subjects',
      '/subjects',
      '/schemas'
    ]
    for (const path of lists) {
      expect((await callAdmin('root', `GET ${path}`)).text, path).toMatch(/pay|billing/)
      expect(await callAdmin(caller, `GET ${path}`), path).toEqual({
        status: 200,
        text: expect.not.stringMatching(/pay|billing/)
      })
    }
    expect(await status(caller, 'GET /api/v1/topics/pay')).toBe(404)
  })

  test('a DENY on a subject holds for every route to its schema', async () => {
    await callAdmin('bob', 'PUT /config/open-alias', { alias: 'pay-value' })
    const reference = { name: 'pay', subject: 'pay-value', version: 1 }
    // Resolving an alias or a reference removes the default context from the front of a name.
    const nested = ':.::.prod:pay-value'
    await callAdmin('root', 'POST /subjects/:.prod:pay-value/versions', schemaOf('pay'))
    await callAdmin('bob', 'PUT /config/open-nested', { alias: nested })
    for (const [line, body] of [
      ['GET /subjects/pay-value/versions/1'],
      ['GET /subjects/:.:pay%2Dvalue/versions/latest/schema'],
      ['GET /contexts/.staging/subjects/pay-value/versions'],
      ['GET /subjects/open-alias/versions/1'],
      ['GET /subjects/open-nested/versions/1'],
      ['DELETE /subjects/open-nested'],
      ['POST /subjects/open-key/versions', { schema: '"pay"', references: [{ ...reference, subject: nested }] }],
      ['GET /schemas/ids/1'],
      ['DELETE /subjects/pay-value'],
      ['PUT /config/pay-value', { compatibility: 'NONE' }],
      ['POST /subjects/pay-value/versions', schemaOf('pay')],
      ['POST /subjects/open-key/versions', { schema: '"pay"', references: [reference] }]
    ] as [string, object?][]) {
      expect(await status('bob', line, body), line).toBe(403)
    }
    expect(await status('bob', 'GET /schemas/ids/2')).toBe(200)
  })

  test('a DENY on a subject holds for the schemas that reference it, directly or not', async () => {
    const referring = (name: string, type: string) => ({
      schema: JSON.stringify({ type: 'record', name, fields: [{ name: 'field', type }] }),
      references: [{ name: type, subject: type === 'pay' ? 'pay-value' : `open-${type}`, version: 1 }]
    })
    await callAdmin('root', 'POST /subjects/open-inner/versions', referring('inner', 'pay'))
    const outer = referring('outer', 'inner')
    await callAdmin('root', 'POST /subjects/open-outer/versions', outer)
    const { id, guid } = JSON.parse((await callAdmin('root', 'GET /subjects/open-outer/versions/1')).text)
    for (const path of [
      '/subjects/open-inner/versions/1',
      '/subjects/open-outer/versions/latest/schema',
      `/schemas/ids/${id}`,
      `/schemas/ids/${id}/schema`,
      `/schemas/guids/${guid}`
    ]) {
      expect(await status('bob', `GET ${path}?format=resolved`), path).toBe(403)
      expect(await status('bob', `GET ${path}`), path).toBe(200)
      expect(await status('app', `GET ${path}?format=resolved`), path).toBe(200)
    }
    for (const path of ['/subjects/open-outer', '/subjects/open-copy/versions'])
      expect(await status('bob', `POST ${path}?format=resolved`, outer), path).toBe(403)
    expect(await status('root', 'GET /subjects/open-copy/versions')).toBe(404)
  })

  test('what no ACL allows needs one only with the setting', async () => {
    const expected = isRequired ? 403 : 200
    for (const caller of ['bob', 'token']) {
      expect(await status(caller, 'POST /console/api/records', { topic: 'unruled', value: null })).toBe(expected)
      expect(await status(caller, 'GET /subjects/unruled-value/versions')).toBe(expected)
      expect(await status(caller, 'PUT /config', { compatibility: 'BACKWARD' })).toBe(expected)
      expect(await status(caller, 'PUT /api/v1/log-level', { level: 'info' })).toBe(expected)
      expect(await status(caller, 'GET /console/api/access')).toBe(expected)
    }
    expect([await status(null, 'GET /health'), await status(null, 'GET /metrics')]).toEqual([200, 200])
  })

  test('the role read looks up schemas and changes none', async () => {
    expect(await status('app', 'POST /subjects/pay-value', schemaOf('pay'))).toBe(200)
    expect(await status('app', 'POST /compatibility/subjects/pay-value/versions/1', schemaOf('pay'))).toBe(200)
    expect(await status('app', 'POST /subjects/pay-value/versions', schemaOf('pay'))).toBe(401)
    expect(await status('app', 'DELETE /subjects/pay-value')).toBe(401)
  })

  test("the registry's own port has the same users and ACLs", async () => {
    const statuses = [null, 'bob', 'app'].map(caller => http(broker.schemaRegistryUrl, caller, 'GET /schemas/ids/1'))
    expect((await Promise.all(statuses)).map(each => each.status)).toEqual([401, 403, 200])
  })

  test('reads of records and denials are in the audit log', async () => {
    expect((await callAdmin('root', 'GET /console/api/records?topic=pay&from=oldest')).text).toContain('the-record')
    const events = readFileSync(auditLog, 'utf8')
      .trim()
      .split('\n')
      .map(line => JSON.parse(line) as object)
    expect(events).toContainEqual(expect.objectContaining({ event: 'console_read', user: 'root', topic: 'pay' }))
    expect(events).toContainEqual(expect.objectContaining({ event: 'access', principal: 'User:bob', resource: 'pay' }))
  })

  test("ACLs on subjects are listed by the CLI and hidden from Kafka's clients", async () => {
    expect(await acl('list bob')).toContain('subject pay-value')
    const [address] = parseBootstrap(broker.bootstrap)
    const connection = await Connection.open({ address: address as never, clientId: 'test' })
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }
    const { resources } = await connection.send(describeAclsApi, {
      ...any,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null
    })
    await connection.close()
    expect(new Set(resources.map(({ resourceType }) => resourceType))).toEqual(new Set([2, 3]))
    await acl('remove bob --subject pay-value --yes')
    expect(await status('bob', 'GET /schemas/ids/1')).toBe(200)
  })
})

test('ACLs on subjects hold on the broker that forwards a request to the leader of _schemas', async () => {
  const config = { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': true, 'cluster.listener': '127.0.0.1:0' }
  const cluster = await startCluster(2, { memory: true, config })
  try {
    const urls = cluster.brokers.map(({ adminUrl }) => adminUrl)
    expect(await http(urls[0] ?? '', null, 'POST /subjects/pay-value/versions', schemaOf('pay'))).toMatchObject({
      status: 200
    })
    await cli(cluster.bootstrap, 'acl add * read --deny --subject pay-value')
    for (const url of urls)
      await expect.poll(() => http(url, null, 'GET /schemas/ids/1')).toMatchObject({ status: 403 })
  } finally {
    await cluster.stop()
  }
})
