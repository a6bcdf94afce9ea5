// Follows one mirror from its creation to its deletion, so the tests depend on their order.
import { readAcls, readQuotas } from '@streambus/admin'
import { RECORD_SETTINGS } from '@streambus/broker/config'
import { createClient } from '@streambus/client'
import { controlMirrorApi, promoteMirrorApi } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  applyPlan,
  changeLines,
  clientTarget,
  exportCluster,
  loadSpec,
  planChanges,
  type Spec,
  type Target
} from '../src/index.ts'

const POLL = { timeout: 60_000 }
const EMPTY = 'topics: {}\nacls: []\nquotas: []\ngroups: {}'
const config = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS'
}
const brokers: TestBroker[] = []
const clients: ClusterClient[] = []
let target: Target

const specOf = (yaml: string): Spec => loadSpec('file', {}, Buffer.from(yaml))
const mirror = (keys = ''): string =>
  `mirrors: { old: { from: '${brokers[0]?.bootstrap}', topics: [orders, 'pay.*'], ${keys} } }\n`

async function start(settings: Record<string, string> = config): Promise<Target> {
  const broker = await startBroker({ memory: true, config: settings })
  const client = createClient({ bootstrap: broker.bootstrap, clientId: 'test' })
  brokers.push(broker)
  clients.push(client)
  return { ...clientTarget(client), principal: 'User:ANONYMOUS' }
}

/** Applies the file with pruning, and returns the changes and the notes. */
async function apply(yaml: string, to: Target = target): Promise<{ changes: string; notes: string }> {
  const plan = await planChanges(specOf(yaml), to, { prune: true })
  expect(plan.conflicts).toEqual([])
  await applyPlan(plan)
  return { changes: plan.changes.flatMap(changeLines).join('\n'), notes: [...plan.notes].join('\n') }
}

beforeAll(async () => {
  const yaml = `
topics: { orders: { partitions: 2, config: { retention.ms: 9d } }, payments: {} }
acls: [{ principal: alice, topic: orders, allow: read }]
quotas: [{ user: alice, eachClient: true, limits: { producer_byte_rate: 1000 } }]`
  await apply(yaml, await start())
  target = await start()
})

afterAll(async () => {
  await Promise.all(clients.map(client => client.close()))
  await Promise.all(brokers.map(broker => broker.stop()))
})

test.each([
  ['topics: a', 'needs `from`'],
  ["from: 'me:secret@localhost:1', topics: a", 'must not contain a login'],
  ["from: 'localhost:1', topics: a, throttle: 0", 'positive rate'],
  ["from: 'localhost:1', topics: ‘a’", 'typographic quotes']
])('rejects a mirror with %s', (keys, message) => {
  expect(() => specOf(`mirrors: { old: { ${keys} } }`)).toThrow(message)
})

test('reads a list of topics, rejects a glob, and warns of an item that matches nothing', async () => {
  const plan = await planChanges(specOf(mirror("excludeTopics: 'payments, salaries'")), target, { prune: false })
  expect(plan.changes.flatMap(changeLines).join('\n')).toMatch(/payments\|salaries[^]*'salaries' in the pattern/)
  const { errors } = await planChanges(specOf(mirror("groups: 'app*'")), target, { prune: false })
  expect(errors).toMatchObject([{ message: expect.stringContaining("write 'app.*'") }])
})

test('creates and changes a mirror, which creates the declared topic that it selects', async () => {
  const yaml = `${mirror()}topics: { orders: {}, payroll: {} }`
  expect((await apply(yaml)).changes.match(/^\+.*/gm)).toEqual(['+ topic payroll', '+ mirror old'])
  expect((await apply(yaml)).changes).toBe('')
  expect((await apply(mirror('throttle: 5MB'))).changes).toBe('~ mirror old\n    throttle: (default) -> 5000000')
  await expect(apply(mirror('standby: true'))).rejects.toThrow(/file:1:12: .*cannot be changed/)
})

test('prunes and changes only what the mirror does not manage', async () => {
  await expect
    .poll(async () => [(await readAcls(target))?.length, (await readQuotas(target)).size], POLL)
    .toEqual([1, 1])
  await apply('groups: { billing: { config: { consumer.session.timeout.ms: 50s } } }')
  expect((await apply(EMPTY)).changes.match(/^\S.*/gm)).toEqual(['- topic payroll'])
  const { changes, notes } = await apply(`
topics: { orders: { partitions: 5, config: { retention.ms: 1d, flush.messages: 7 } } }
quotas: [{ user: alice, eachClient: true, limits: { producer_byte_rate: 5 } }]`)
  expect(changes).toMatch(/^~ topic orders\n +flush.messages: .* 7$/)
  expect(notes).toMatch(/partitions of topic orders.*\nretention.ms of orders.*\nproducer_byte_rate of user alice/)
})

test('exports the mirror without the copied ACLs and quotas', async () => {
  const { yaml } = await exportCluster(target)
  for (const setting of RECORD_SETTINGS) expect(yaml).toContain(`${setting}:`)
  expect(specOf(yaml)).toMatchObject({ mirrors: [{ definition: { bytesPerSecond: 5e6 } }], acls: [], quotas: [] })
  expect((await apply(yaml)).changes).toBe('')
})

test('refuses to prune without Describe on the cluster, but only if there is a mirror', async () => {
  const open = await start({ ...config, 'super.users': 'User:admin', 'allow.everyone.if.no.acl.found': 'true' })
  const denial = 'acls: [{ principal: ANONYMOUS, cluster: true, allow: alter, deny: describe }]'
  await apply(denial, open)
  expect(await apply('topics: {}', open)).toEqual({ changes: '', notes: '' })
  await apply(mirror('acls: false'), open)
  await expect(apply('topics: {}', open)).rejects.toThrow('needs DESCRIBE on the cluster')
})

test('keeps the topics of a pruned mirror', async () => {
  await apply('topics: { orders: {}, payments: {}, other: {} }', clientTarget(clients[0] as ClusterClient))
  await apply(`${mirror().slice(0, -2)}, second: { from: '${brokers[0]?.bootstrap}', topics: other } }`)
  expect((await apply(mirror())).changes).toContain('- mirror second')
  expect((await apply(EMPTY)).changes).toBe('')
  expect((await exportCluster(target)).yaml).toContain('other:')
})

test('keeps the copies until the promoted mirror is deleted, and does not create it again', async () => {
  await target.send(promoteMirrorApi, { name: 'old', topics: null, isForced: true })
  expect((await apply(`mirrors: {}\n${EMPTY}`)).changes).not.toMatch(/^-/m)
  expect(specOf((await exportCluster(target)).yaml)).toMatchObject({ mirrors: undefined, acls: [{}], quotas: [{}] })
  await target.send(controlMirrorApi, { name: 'old', action: 'delete', topics: null })
  expect(await apply(mirror())).toEqual({ changes: '', notes: expect.stringContaining('has been promoted') })
  expect((await apply(EMPTY)).changes.match(/^- \w+/gm)).toEqual(['- topic', '- topic', '- quota', '- acl'])
})
