import { alterQuotas, createAcls, deleteAcls, viaAnyBroker } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import {
  type AlterMirrorRequest,
  alterMirrorApi,
  controlMirrorApi,
  describeMirrorsApi,
  type Input,
  moveMirrorGroupApi,
  promoteMirrorApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { undelete } from '../../../safety/deleted-topics.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const SINGLE = { source: { brokers: 1 }, target: { brokers: 1 } }
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const SECURED = { brokers: 1, settings: { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' } }
/** Longer than the interval of every task. */
const PASS_MS = 16_000

const create = ({ admin }: SimCluster, name: string, configs = {}) =>
  admin.createTopic({ name, assignment: [[1]], configs })
const senderOf = (cluster: SimCluster) => viaAnyBroker(cluster.session().client)
const alter = ({ source, target }: SimMirror, fields: Partial<Input<AlterMirrorRequest>>) =>
  target.send(alterMirrorApi, { name: 'main', bootstrap: source.bootstrap, topics: '.*', ...fields })

async function control({ target }: SimMirror, action: string, topics: string[] | null = null): Promise<string | null> {
  return (await target.send(controlMirrorApi, { name: 'main', action, topics })).errorMessage
}

function acl(resourceName: string, fields: Partial<AclRule> = {}): AclRule {
  const grant = { principal: 'User:ann', host: '*', operation: 'READ', permission: 'ALLOW' } as const
  return { resourceType: 'TOPIC', resourceName, patternType: 'LITERAL', ...grant, ...fields }
}

test('topics, partitions and settings are followed after both clusters lose the broker in use', () =>
  withSimMirror({ source: { settings: { 'log.retention.hours': '-1' } } }, async sim => {
    const { source, target } = sim
    const configs = { 'segment.ms': '60000', 'min.insync.replicas': '1' }
    const orders = await source.admin.createTopic({ name: 'orders', assignment: [[2, 3]], configs })
    await create(source, 'orders-test')
    await create(source, 'old-orders')
    const bootstrap = source.bootstrap.slice(0, 1)
    await sim.createMirror({ bootstrap, topics: 'orders.*', excludedTopics: '.*-test' })
    const copy = await sim.caughtUp('orders')
    const configsOfCopy = () => Object.fromEntries(target.image.topicByName('orders')?.configs ?? [])
    expect(configsOfCopy()).toEqual({ ...configs, 'retention.ms': '-1' })
    expect(await target.admin.setConfig(copy, 'retention.ms', '5')).toBe('POLICY_VIOLATION')
    expect(await target.admin.setConfig(copy, 'min.insync.replicas', '2')).toBe('NONE')

    await target.stop('kill', target.controllerId ?? 1)
    await source.admin.addPartition(orders, 2, [2, 3])
    await sim.caughtUp('orders')
    await source.stop('kill', 1)
    await source.admin.createTopic({ name: 'orders-eu', assignment: [[2]] })
    await source.admin.replaceConfigs(orders, { 'max.message.bytes': '5000' })
    await target.sleep(PASS_MS)
    expect(configsOfCopy()).toEqual({ 'retention.ms': '-1', 'max.message.bytes': '5000', 'min.insync.replicas': '2' })
    const mirrored = [...target.image.topics()].filter(({ mirror }) => mirror !== undefined)
    expect(mirrored.map(({ name, partitions }) => `${name} ${partitions.length}`)).toEqual(['orders 2', 'orders-eu 1'])
  }))

test('a dry run names what is copied, what is not, and the missing ACLs; the status then has the same problems', () =>
  withSimMirror(
    { source: { brokers: 1, settings: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } }, target: SECURED },
    async sim => {
      const { source, target } = sim
      for (const name of ['orders', 'secret', 'taken']) await create(source, name)
      const taken = await create(target, 'taken')
      await createAcls(senderOf(source), [
        acl('secret', { principal: 'User:ANONYMOUS', operation: 'DESCRIBE' }),
        acl('kafka-cluster', { resourceType: 'CLUSTER', operation: 'ALTER' })
      ])
      const before = target.image.records()
      const { findings } = await alter(sim, { validateOnly: true, isStandby: true })
      expect(findings.map(({ outcome, resource, name }) => `${outcome} ${resource} ${name}`.trim()).sort()).toEqual([
        'copied topic orders',
        'denied acl',
        'denied cut',
        'denied quota',
        'denied topic secret',
        'failed topic taken',
        'skipped group',
        'skipped schema'
      ])
      expect(findings.find(({ name }) => name === 'secret')?.message).toContain('Read and DescribeConfigs')
      expect(target.image.records()).toEqual(before)

      await sim.createMirror({ copiesAcls: false, copiesQuotas: false })
      const problems = async () => {
        await target.sleep(PASS_MS)
        const [mirror] = (await target.send(describeMirrorsApi, {})).mirrors
        return mirror?.problems.filter(({ kind }) => kind.endsWith('-not-copied')).map(({ subject }) => subject)
      }
      expect(await problems()).toEqual(['taken', 'secret'])
      await target.admin.deleteTopic(taken)
      expect(await problems()).toEqual(['secret'])
    }
  ))

test('invalid definitions are rejected, and a mirror can be altered while its source is unreachable', () =>
  withSimMirror(SINGLE, async sim => {
    await sim.createMirror()
    const cases: [Partial<Input<AlterMirrorRequest>>, string][] = [
      [{}, 'mirror main exists'],
      [{ name: 'other', isNew: false }, 'does not exist'],
      [{ name: 'a b' }, 'the name of a mirror'],
      [{ topics: '*' }, 'the topic pattern is invalid'],
      [{ groups: '(' }, 'the group pattern is invalid'],
      [{ bootstrap: [] }, 'address is invalid'],
      [{ bootstrap: sim.target.bootstrap }, "this cluster's id"],
      [{ credentials: '../file' }, 'not a path'],
      [{ credentials: 'file' }, 'set mirror.credentials.dir'],
      [{ schemaRegistry: 'http://ann:secret@n1' }, 'must not contain a login'],
      [{ replicationFactor: 2 }, 'replication factor 2'],
      [{ bytesPerSecond: 0 }, 'throttle'],
      [{ isNew: false, isStandby: true }, 'cannot be changed']
    ]
    for (const [fields, message] of cases) expect((await alter(sim, fields)).errorMessage).toContain(message)
    expect(await control(sim, 'stop')).toContain('the action must be')
    await control(sim, 'pause')
    sim.cutLink()
    await sim.createMirror({ isNew: false, bytesPerSecond: 7 })
    expect([...sim.target.image.mirrors.links.values()]).toMatchObject([{ bytesPerSecond: 7, isPaused: true }])
  }))

test('a paused or deleted mirror copies nothing, and a new mirror of the same name continues', () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    const topic = await create(source, 'orders')
    await sim.createMirror()
    const copy = await sim.caughtUp('orders')
    await target.send(moveMirrorGroupApi, { name: 'main', groupId: 'billing', isForced: true })
    for (const action of ['pause', 'delete']) {
      expect(await control(sim, action)).toBe('')
      await create(source, action)
      await source.produce({ topic, index: 0 }, ['a'])
      await target.sleep(PASS_MS)
      expect(target.image.topicByName(action)).toBeUndefined()
      expect(sim.lagProblem('orders')).toContain('mirroring')
      await (action === 'pause' ? control(sim, 'resume') : sim.createMirror())
      await sim.caughtUp(action)
      expect(await sim.caughtUp('orders')).toEqual(copy)
    }
    expect(target.image.mirrors.movedGroups.get('main')?.has('billing')).toBe(true)
  }))

test('a re-created topic changes its copy only through recopy, which keeps the former copy for an undeletion', () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    const topic = await create(source, 'orders')
    await source.produce({ topic, index: 0 }, ['a', 'b'])
    await sim.createMirror()
    const former = await sim.caughtUp('orders')
    await source.admin.deleteTopic(topic)
    expect(await control(sim, 'recopy', ['orders'])).toContain('the source has no topic orders')
    const { id } = await source.admin.createTopic({
      name: 'orders',
      assignment: [[1], [1]],
      configs: { 'retention.ms': '1' }
    })
    await target.sleep(PASS_MS)
    expect(target.image.topicByName('orders')).toMatchObject({ id: former.id, configs: new Map(), partitions: [{}] })

    expect(await control(sim, 'recopy', ['orders'])).toBe('')
    const copy = await sim.caughtUp('orders')
    expect(target.image.topicById(copy.id)?.mirror).toMatchObject({ sourceTopicId: id, state: 'mirroring' })
    expect(await undelete(target.session(), former, { newName: 'saved' })).toBe('NONE')
    expect(await target.produce({ topic: { ...former, name: 'saved' }, index: 0 }, ['c'])).toBe(2)

    await control(sim, 'pause')
    await target.admin.deleteTopic(copy)
    expect(await undelete(target.session(), copy)).toBe('NONE')
    expect(target.image.topicById(copy.id)?.mirror).toMatchObject({ state: 'failed', failure: { reason: 'undeleted' } })
  }))

test('a deleted copy returns, but a deleted promoted topic does not', () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    for (const name of ['moved', 'waiting']) await create(source, name)
    await sim.createMirror()
    const topics = [await sim.caughtUp('moved'), await sim.caughtUp('waiting')]
    await target.sleep(PASS_MS)
    expect(await target.send(promoteMirrorApi, { name: 'main', topics: ['moved'] })).toMatchObject({ errorCode: 0 })
    for (const topic of topics) await target.admin.deleteTopic(topic)
    await target.sleep(PASS_MS)
    expect(topics.map(({ name }) => target.image.topicByName(name)?.mirror?.state)).toEqual([undefined, 'mirroring'])
  }))

test("ACLs and quotas follow the source across a restart, and the target's own stay", () =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    const { source, target } = sim
    const setQuota = (cluster: SimCluster, entityName: string, value: number) => {
      const ops = [{ key: 'producer_byte_rate', value, remove: value === 0 }]
      return alterQuotas(senderOf(cluster), [{ entity: [{ entityType: 'user', entityName }], ops }], false)
    }
    const state = async () => {
      await target.sleep(PASS_MS)
      const { acls, quotas } = target.image
      const limits = ['ann', 'bob', 'cat'].map(user => quotas.limitOf(user, '', 'producer_byte_rate')?.limit)
      return [Array.from(acls.all(), ({ resourceName }) => resourceName).sort(), limits]
    }
    for (const name of ['app-a', 'app-b', 'other']) await create(source, name)
    const rules = [
      ...['app-a', 'app-b', 'app-own', 'other'].map(name => acl(name)),
      acl('ap', { patternType: 'PREFIXED' }),
      acl('billing', { resourceType: 'GROUP' }),
      acl('kafka-cluster', { resourceType: 'CLUSTER', operation: 'ALTER' })
    ]
    await createAcls(senderOf(source), rules)
    await createAcls(senderOf(target), [acl('app-own')])
    for (const user of ['ann', 'bob', 'cat']) await setQuota(source, user, 100)
    await setQuota(target, 'cat', 7)
    await sim.createMirror({ topics: 'app-.*' })
    expect(await state()).toEqual([
      ['ap', 'app-a', 'app-b', 'app-own', 'billing'],
      [100, 100, 7]
    ])

    expect(await target.send(promoteMirrorApi, { name: 'main', topics: ['app-b'] })).toMatchObject({ errorCode: 0 })
    await target.stop('kill', 1)
    await deleteAcls(senderOf(source), rules)
    await createAcls(senderOf(source), [acl('app-b', { operation: 'WRITE', permission: 'DENY' })])
    for (const user of ['ann', 'bob', 'cat']) await setQuota(source, user, user === 'ann' ? 200 : 0)
    target.start(1)
    expect(await state()).toEqual([
      ['app-b', 'app-own'],
      [200, undefined, 7]
    ])
  }))
