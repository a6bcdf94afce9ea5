import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:ANONYMOUS'
    }
  })
}, 60_000)
afterAll(() => broker.stop())

const cli = (...args: string[]) => run(['-b', broker.bootstrap, 'acl', ...args])
const printed = async (...args: string[]) => (await cli(...args)).stdout.toString()

test('ACLs are added, listed, tested and removed', async () => {
  expect((await cli('list')).stderr).toBe('no ACLs\n')
  expect(await printed('add', 'alice', 'write,create', '--topic', 'orders')).toBe(
    'User:alice may write topic orders\nUser:alice may create topic orders\n'
  )
  expect(await printed('add', 'bob', 'read', '--topic', 'or', '--group', 'b', '--prefix', '--host', '10.0.0.1')).toBe(
    'User:bob may read topics that begin with or from 10.0.0.1\nUser:bob may read groups that begin with b from 10.0.0.1\n'
  )
  await cli('add', '*', 'delete', '--topic', '*', '--deny')
  expect(await printed('list', '--topic', 'orders')).toMatch(
    /^PRINCIPAL +OPERATION +RESOURCE +FROM\nUser:\* +must not +delete +every topic +anywhere\nUser:alice +may/
  )
  expect(await printed('test', 'alice', 'describe', '--topic', 'orders')).toBe(
    'User:alice may describe topic orders: "User:alice may write topic orders", which includes describe\n'
  )
  expect(await printed('test', 'bob', 'read', '--topic', 'orders', '--host', '10.0.0.1')).toMatch(/^User:bob may read/)
  expect(await cli('test', 'bob', 'read', '--topic', 'orders')).toMatchObject({ exitCode: 1 })
  expect(await printed('test', 'alice', 'delete', '--topic', 'orders')).toBe(
    'User:alice may not delete topic orders: "User:* must not delete every topic"\n'
  )
  expect(await printed('test', 'admin', 'delete', '--topic', 'orders')).toMatch(/it is a super user/)
  expect(await printed('test', 'alice', 'alter', '--cluster')).toMatch(/allow.everyone.if.no.acl.found is false/)
  expect((await cli('remove', 'alice')).exitCode).toBe(2)
  expect(await printed('remove', 'alice', 'create', '--yes')).toBe('removed: User:alice may create topic orders\n')
  expect((await cli('remove', 'alice', 'read', '--yes')).stderr).toBe('no matching ACLs\n')
  expect(JSON.parse(await printed('list', 'bob', '--json'))).toHaveLength(3)
})

test.each([
  [['add', 'alice', 'write'], /specify a resource/],
  [['add', 'alice', 'wrote', '--topic', 't'], /'wrote' is not an operation/],
  [['add', 'alice', 'write', '--topic', 't', '--host', 'db'], /neither an IP address/],
  [['test', 'alice', 'write', '--topic', 't', '--cluster'], /exactly one operation and one resource/]
])('%j is rejected', async (args, message) => {
  expect(await cli(...args)).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(message) })
})
