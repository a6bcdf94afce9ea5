// Follows one migration between two brokers with `allow.everyone.if.no.acl.found`, so the tests depend on their order.

import { describeAclsApi } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { Connection } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type RunOptions, run, TERMINAL } from '../fake-io.ts'

const POLL = { timeout: 60_000 }
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const OPEN = { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true', 'super.users': 'User:admin' }
let source: TestBroker
let target: TestBroker

async function cli(broker: TestBroker, line: string, options: RunOptions = { stdin: Buffer.from('a\n') }) {
  const { exitCode, stdout, stderr } = await run(['-b', broker.bootstrap, ...line.split(' ')], options)
  return { exitCode, text: `${stdout.toString()}${stderr}`, stdout: stdout.toString() }
}

const mirror = (line: string) => cli(target, `mirror ${line}`)
const outcome = (exitCode: number, text: string) => ({ exitCode, text: expect.stringContaining(text) })
const acls = async (broker: TestBroker) => (await cli(broker, 'acl list --json')).text
const isWritable = async (broker: TestBroker, topic: string) => (await cli(broker, `produce ${topic}`)).exitCode === 0

beforeAll(async () => {
  const options = { memory: true, topics: ['orders', 'clicks', 'guarded'], config: OPEN }
  ;[source, target] = await Promise.all([startBroker(options), startBroker({ memory: true, config: OPEN })])
  await cli(source, 'acl add ANONYMOUS all --topic guarded')
})
afterAll(() => Promise.all([source.stop(), target.stop()]))

test('acl add and apply ask before they lock other users out', async () => {
  const declined = { ...TERMINAL, stdin: Buffer.from('n\n') }
  const before = await acls(source)
  expect(await cli(source, 'acl add ann read --topic *', declined)).toMatchObject(outcome(1, 'access to: every topic'))
  expect(await acls(source)).toBe(before)
  expect(await cli(source, 'acl add ann read --topic guarded', declined)).toMatchObject({ exitCode: 0 })
  const file = { ...declined, stdin: Buffer.from('acls: [{ principal: ann, group: g, allow: read }]') }
  expect(await cli(source, 'apply -f - --schema-registry none --dry-run', file)).toMatchObject(
    outcome(0, 'to: group g')
  )
})

test('grant leaves the resources without ACLs open, and can be repeated and undone', async () => {
  const grant = (line: string) => mirror(`grant ${line} --source ${source.bootstrap}`)
  const before = await acls(source)
  expect(await grant('reader --dry-run')).toMatchObject(outcome(0, 'would add 2 ACLs'))
  expect(await grant('reader')).toMatchObject(outcome(0, 'User:reader may read topic guarded'))
  expect(await grant('reader')).toMatchObject(outcome(0, 'added 0 ACLs'))
  expect(await isWritable(source, 'orders')).toBe(true)
  expect(await grant('reader --allow-everyone false')).toMatchObject(outcome(2, 'the source reports true'))
  expect(await grant('ANONYMOUS --undo')).toMatchObject(outcome(1, "not only a mirror's"))
  expect(await grant('reader --undo')).toMatchObject(outcome(0, 'removed 2 ACLs'))
  expect(await acls(source)).toBe(before)
})

test('a target that would deny the clients without ACLs says so', async () => {
  const closed = await startBroker({ memory: true, config: { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' } })
  onTestFinished(() => closed.stop())
  const warning = /denies\s+clients\s+that\s+have\s+no\s+ACLs/
  expect((await cli(closed, `mirror create old --from ${source.bootstrap} --topics orders`)).text).toMatch(warning)
  await expect.poll(async () => (await cli(closed, 'mirror status old')).text, POLL).toMatch(warning)
})

test.each(['--cluster', '--topic _schemas'])('an open target must guard %s if the source does', async resource => {
  const open = await startBroker({ memory: true, config: OPEN })
  onTestFinished(() => open.stop())
  await cli(source, `acl add ANONYMOUS all ${resource}`)
  const dryRun = () => cli(open, `mirror create old --from ${source.bootstrap} --topics orders --dry-run --json`)
  const remedy = `acl add User:ANONYMOUS all ${resource}`
  expect(await dryRun()).toMatchObject(outcome(1, remedy))
  await cli(open, remedy)
  expect(await dryRun()).toMatchObject({ exitCode: 0 })
  await cli(source, `acl remove ANONYMOUS all ${resource} --yes`)
})

test('a blocked finish changes nothing in either cluster', async () => {
  await mirror(`create old --from ${source.bootstrap} --topics .*`)
  expect(await mirror('fence old --yes')).toMatchObject(outcome(1, 'has no promoted topic'))
  await expect.poll(() => mirror('promote old --topics orders --yes'), POLL).toMatchObject({ exitCode: 0 })
  await mirror('pause old')
  const before = await acls(source)
  expect(await mirror('finish old --yes')).toMatchObject(outcome(1, 'Promotion is blocked'))
  await cli(source, 'topic create late')
  expect(await mirror('finish old --yes')).toMatchObject(outcome(1, 'has no copy of late'))
  expect(await acls(source)).toBe(before)
  await mirror('resume old')
})

test.each([
  ['* write --topic clicks --deny', 'topic clicks'],
  ['ann write --topic * --deny', 'orders']
])('the mirror does not copy the fence "%s"', async (line, topic) => {
  await cli(source, 'acl add * all --topic *')
  await cli(source, `acl add ${line}`)
  const blockers = async () => (await mirror('promote old --dry-run --json')).stdout
  await expect.poll(blockers, POLL).toContain(`it would deny writes to ${topic} in this cluster too`)
  await mirror('promote old --yes')
  expect(await acls(target)).not.toContain('DENY')
  await cli(source, `acl remove ${line} --exact --yes`)
  await cli(source, 'acl remove * all --topic * --exact --yes')
})

test('finish promotes, fences and verifies, and the fences can be removed after the mirror', async () => {
  const before = await acls(source)
  expect(await mirror('fence old --yes')).toMatchObject(outcome(0, 'fenced 1 topic (orders)'))
  await expect.poll(() => mirror('finish old --dry-run'), POLL).toMatchObject(outcome(0, 'would promote'))
  expect(await isWritable(source, 'clicks')).toBe(true)
  await expect.poll(() => mirror('finish old --yes'), POLL).toMatchObject(outcome(0, 'fenced 3 topics'))
  const repeated = JSON.parse((await mirror('finish old --yes --json')).stdout)
  expect(repeated).toMatchObject({ isPromoted: true, isFenced: true, verification: { result: 'equal' } })
  for (const topic of ['orders', 'clicks', 'guarded'])
    expect([await isWritable(source, topic), await isWritable(target, topic)]).toEqual([false, true])
  expect(await mirror('status old')).toMatchObject(outcome(0, 'streambus mirror delete old'))
  await mirror('delete old --yes')
  expect(await mirror(`fence old --undo --yes --source ${source.bootstrap}`)).toMatchObject(outcome(0, 'unfenced 4'))
  expect(await acls(source)).toBe(before)
})

test('finish promotes nothing if it may not fence, unless the source has no API for ACLs', async () => {
  const guarded = await startBroker({ memory: true, topics: ['audits'], config: OPEN })
  const plain = await startBroker({ memory: true })
  onTestFinished(async () => void (await Promise.all([guarded.stop(), plain.stop()])))
  await cli(guarded, 'acl add ANONYMOUS describe,describe-configs --cluster --yes')
  await cli(plain, `mirror create old --from ${guarded.bootstrap} --topics audits`)
  expect(await cli(plain, 'mirror finish old --yes')).toMatchObject(outcome(1, 'lacks Alter'))
  expect(await cli(plain, 'produce audits --timeout 1s')).toMatchObject(outcome(1, 'read-only copy'))

  const versionOf = Reflect.get(Connection.prototype, 'versionOf')
  const spy = vi.spyOn(Connection.prototype, 'versionOf').mockImplementation(function (this: Connection, api) {
    return api.key === describeAclsApi.key ? null : versionOf.call(this, api)
  })
  onTestFinished(() => spy.mockRestore())
  expect(await mirror(`grant reader --source ${guarded.bootstrap}`)).toMatchObject(outcome(0, 'no API for ACLs'))
  await expect.poll(() => cli(plain, 'mirror finish old --yes'), POLL).toMatchObject(outcome(0, 'cannot be fenced'))
})

test('finish copes with a source without an authorizer and with deleted topics, and rejects a standby', async () => {
  const plain = await startBroker({ memory: true, topics: ['one', 'two'] })
  onTestFinished(() => plain.stop())
  await mirror(`create plain --from ${plain.bootstrap} --topics one`)
  await expect.poll(() => mirror('finish plain --yes'), POLL).toMatchObject(outcome(0, 'cannot be fenced'))
  await cli(plain, 'topic create gone')
  await cli(plain, 'topic create dropped')
  await cli(plain, 'topic create kept')
  await mirror(`create staged --from ${plain.bootstrap} --topics gone,dropped,kept`)
  await expect.poll(() => mirror('promote staged --topics gone,dropped --yes'), POLL).toMatchObject({ exitCode: 0 })
  await Promise.all([cli(plain, 'topic delete gone --yes'), cli(target, 'topic delete dropped --yes')])
  const [, remedy = ''] = /`streambus\s+mirror\s+(alter[^`]*)`/.exec((await mirror('finish staged --yes')).text) ?? []
  expect(await mirror(remedy.replaceAll(/\s+/g, ' '))).toMatchObject({ exitCode: 0 })
  await expect.poll(() => mirror('finish staged --yes'), POLL).toMatchObject(outcome(0, 'has deleted gone'))
  await mirror(`create dr --standby --from ${plain.bootstrap} --topics two`)
  expect(await mirror('finish dr --yes')).toMatchObject(outcome(2, 'mirror switch dr'))
})
