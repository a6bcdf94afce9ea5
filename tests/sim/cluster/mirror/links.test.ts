import { createRequire } from 'node:module'
import { alterQuotas, createAcls, deleteAcls, inProcessRegistry, viaAnyBroker } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import { assert } from '@streambus/base'
import { commitOffsets, deleteTopic, fetchCommitted } from '@streambus/client'
import {
  type AlterMirrorRequest,
  alterMirrorApi,
  controlMirrorApi,
  describeMirrorsApi,
  type Input,
  moveMirrorGroupApi,
  promoteMirrorApi
} from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { undelete } from '../../../faults/safety/deleted-topics.ts'
import { callRegistry } from '../registry-client.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { remoteNameOf } from '../world.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const Simulation: typeof SimMirror = createRequire(import.meta.url)('./sim-mirror.ts').SimMirror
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

function registryOf(cluster: SimCluster, id = 1) {
  const { broker } = cluster.machine(id)
  assert(broker !== null, 'the broker is running')
  return inProcessRegistry(request => broker.schemas.route.handle(request))
}

async function register(cluster: SimCluster, type: string): Promise<number> {
  const { json } = await registryOf(cluster)('POST', `/subjects/${type}/versions`, { schema: `"${type}"` })
  return (json as { id: number }).id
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
        'denied user',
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

test('a creation can be retried, unless the mirror has changed since', () =>
  withSimMirror(SINGLE, async sim => {
    await sim.createMirror()
    await sim.createMirror()
    await sim.target.send(controlMirrorApi, { name: 'main', action: 'pause', topics: null })
    await expect(sim.createMirror()).rejects.toThrow('mirror main exists')
  }))

test('invalid definitions are rejected, and a mirror can be altered while its source is unreachable', () =>
  withSimMirror(SINGLE, async sim => {
    await sim.createMirror()
    const cases: [Partial<Input<AlterMirrorRequest>>, string][] = [
      [{ topics: 'other' }, 'mirror main exists'],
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
      [{ isNew: false, changedFields: ['speed'] }, 'has no field speed'],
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

test('a re-created topic changes its copy only through recopy, which saves the former copy', () =>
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
    const saved = { ...former, name: target.image.topicById(former.id)?.name ?? '' }
    expect(saved.name).toMatch(/^orders-saved-/)
    expect(await target.produce({ topic: saved, index: 0 }, ['c'])).toBe(2)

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

test("a schema is found as soon as the source has it, and the target's own schemas take none of the source's ids", () =>
  withSimMirror({ source: { brokers: 1 } }, async sim => {
    const { source, target } = sim
    await sim.createMirror()
    await target.sleep(1_000)
    const lookUp = (id: number) =>
      Promise.all(target.ids.map(each => registryOf(target, each)('GET', `/schemas/ids/${id}`)))
    for (const [type, ownType] of [
      ['int', 'float'],
      ['long', 'double']
    ] as const) {
      const id = await register(source, type)
      expect(await lookUp(id)).toMatchObject(target.ids.map(() => ({ json: { schema: `"${type}"` } })))
      expect(await register(target, ownType)).toBeGreaterThanOrEqual(2 ** 29)
    }
    expect((await lookUp(3)).map(({ status }) => status)).toEqual([404, 404, 404])
    sim.cutLink()
    expect((await lookUp(3)).map(({ status }) => status)).toEqual([503, 503, 503])
  }))

test('a mirror is not created if one id has different schemas in the two clusters', () =>
  withSimMirror(SINGLE, async sim => {
    await register(sim.source, 'int')
    await register(sim.target, 'long')
    expect((await alter(sim, {})).errorMessage).toContain('id 1 belongs to another schema')
    await sim.createMirror({ schemaRegistry: 'none' })
    expect(await register(sim.target, 'float')).toBe(2)
  }))

test('a missing Read ACL on an existing _schemas topic is a problem', () =>
  withSimMirror(
    { ...SINGLE, source: { brokers: 1, settings: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } } },
    async sim => {
      await register(sim.source, 'int')
      await createAcls(senderOf(sim.source), [acl('_schemas', { principal: 'User:ANONYMOUS', operation: 'DESCRIBE' })])
      expect((await alter(sim, {})).findings.find(({ resource }) => resource === 'schema')?.outcome).toBe('denied')
    }
  ))

test("a copied ACL grants no access to the target's own topics", () =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    const { source, target } = sim
    await create(source, 'orders')
    await create(target, 'salaries')
    await createAcls(senderOf(source), [acl('*'), acl('salaries'), acl('or', { patternType: 'PREFIXED' })])
    await sim.createMirror()
    await target.sleep(PASS_MS)
    expect(Array.from(target.image.acls.all(), ({ resourceName }) => resourceName)).toEqual(['or'])
    await createAcls(senderOf(target), [acl('*')])
    const { findings } = await alter(sim, { isNew: false, validateOnly: true })
    expect(findings.filter(({ outcome }) => outcome === 'failed')).toMatchObject([{ resource: 'acl' }])
  }))

test("recopy needs --force for a moved group's topic, and keeps the group's offsets with the saved records", () =>
  withSimMirror({ source: { brokers: 1 }, target: { settings: { 'delete.topic.retention.ms': '0' } } }, async sim => {
    const { source, target } = sim
    await source.produce({ topic: await create(source, 'orders'), index: 0 }, ['a', 'b'])
    await create(source, 'unread')
    await sim.createMirror()
    const { id } = await sim.caughtUp('orders')
    const { client } = target.session()
    await commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 1 }])
    expect(await control(sim, 'recopy', ['unread', 'unread'])).toBe('')
    expect(await control(sim, 'recopy', ['orders'])).toContain('no offsets in the new copy: billing')
    await target.send(controlMirrorApi, { name: 'main', action: 'recopy', topics: ['orders'], isForced: true })
    await target.sleep(PASS_MS)
    expect((await sim.caughtUp('orders')).id).not.toBe(id)
    const name = target.image.topicById(id)?.name ?? ''
    expect((await fetchCommitted(client, ['billing']))[0]?.offsets).toMatchObject([{ topic: name, offset: 1 }])
    expect(await target.produce({ topic: { id, name }, index: 0 }, ['c'])).toBe(2)
  }))

test('concurrent changes of different fields are both kept', () =>
  withSimMirror(SINGLE, async sim => {
    await sim.createMirror()
    const changes = [{ bytesPerSecond: 7 }, { copiesAcls: false }]
    await Promise.all(
      changes.map(each => sim.createMirror({ ...each, isNew: false, changedFields: Object.keys(each) }))
    )
    expect(sim.target.image.mirrors.links.get('main')).toMatchObject({ bytesPerSecond: 7, copiesAcls: false })
  }))

test("a new mirror neither continues a deleted standby's topics without cuts, nor takes a promoted topic for a copy", () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    const topic = await create(source, 'orders')
    await sim.createMirror({ isStandby: true })
    await control(sim, 'delete')
    expect((await alter(sim, {})).errorMessage).toContain('add --standby')
    await sim.createMirror({ isStandby: true })
    await target.send(promoteMirrorApi, { name: 'main', topics: null, isForced: true })
    expect((await alter(sim, { isNew: false, isStandby: true, topics: 'more' })).errorMessage).toContain('promoted')
    await control(sim, 'delete')
    await source.admin.deleteTopic(topic)
    await create(source, 'orders')
    expect((await alter(sim, {})).findings[0]).toMatchObject({ name: 'orders', outcome: 'failed' })
  }))

test('a cluster below metadata.version 31 rejects a mirror and loads none of its code, but can be a source', () => {
  const sim = new Simulation({ target: { brokers: 1 } })
  for (const machine of sim.source.machines.values()) machine.maxVersion = 5
  return sim.run(async ({ source, target }) => {
    await source.stop('graceful', 1)
    source.machine(1).maxVersion = null
    source.start(1)
    await source.healed()
    const { errorMessage } = await source.send(alterMirrorApi, { name: 'a', bootstrap: target.bootstrap, topics: '.*' })
    expect(errorMessage).toContain('metadata.version 31')
    await source.produce({ topic: await create(source, 'orders'), index: 0 }, ['a'])
    await sim.createMirror()
    await sim.caughtUp('orders')
    expect(source.ids.map(id => source.machine(id).running?.mirrors.loaded)).toEqual([null, null, null])
  })
})

test('the creation of a mirror does not time out while its topics are being created', () =>
  withSimMirror(SINGLE, async sim => {
    const { links } = await sim.target.machine(1).running!.mirrors.load()
    vi.spyOn(links, 'discover').mockImplementation(() => sim.target.sleep(60_000).then(() => []))
    expect(await alter(sim, {})).toMatchObject({ errorCode: 0 })
  }))

test('a copied wildcard ACL keeps its exceptions for topics that are not mirrored', () =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    const { source, target } = sim
    await create(source, 'orders')
    await register(target, 'int')
    const denials = ['_schemas', 'selected-later'].map(name => acl(name, { permission: 'DENY' }))
    await createAcls(senderOf(source), [acl('*'), ...denials])
    await sim.createMirror({ topics: 'orders' })
    await target.sleep(PASS_MS)
    expect([acl('*'), ...denials].map(rule => target.image.acls.has(rule))).toEqual([true, true, true])
  }))

test("a topic that a standby's user may not describe is in the dry run, and blocks the promotion", () =>
  withSimMirror(
    { ...SINGLE, source: { brokers: 1, settings: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } } },
    async sim => {
      const { source, target } = sim
      for (const name of ['orders', 'hidden']) await create(source, name)
      await createAcls(senderOf(source), [acl('hidden')])
      const { findings } = await alter(sim, { isStandby: true })
      await target.sleep(3 * PASS_MS)
      const promote = () => target.send(promoteMirrorApi, { name: 'main', topics: null })
      expect((await promote()).blockers).toMatchObject([{ kind: 'topic-not-copied', subject: 'hidden' }])
      expect(findings.filter(({ outcome }) => outcome === 'denied')).toMatchObject([{ name: 'hidden' }])
      await alter(sim, { isStandby: true, isNew: false, excludedTopics: 'hidden' })
      expect(await promote()).toMatchObject({ errorCode: 0 })
    }
  ))

test("a topic that becomes visible to a standby's user during the checks blocks the promotion", () =>
  withSimMirror(
    { ...SINGLE, source: { brokers: 1, settings: { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' } } },
    async sim => {
      const { source, target } = sim
      for (const name of ['orders', 'hidden']) await create(source, name)
      await createAcls(senderOf(source), [acl('hidden')])
      await alter(sim, { isStandby: true })
      await target.sleep(3 * PASS_MS)
      source.tcp.latencies.set(remoteNameOf(1), 50)
      const { links } = await target.machine(1).running!.mirrors.load()
      const problems = links.synchronize(target.image.mirrors.links.get('main')!)
      await source.sleep(75)
      await deleteAcls(senderOf(source), [acl('hidden')])
      const isReported = (await problems).some(({ subject }) => subject === 'hidden')
      expect(isReported || target.image.topicByName('hidden') !== undefined).toBe(true)
    }
  ))

test("a standby copies a wildcard ACL's exceptions for groups that it does not select", () =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    const rules = [acl('*', { resourceType: 'GROUP' }), acl('billing', { resourceType: 'GROUP', permission: 'DENY' })]
    await createAcls(senderOf(sim.source), rules)
    await sim.createMirror({ isStandby: true, groups: 'shop' })
    await sim.target.sleep(PASS_MS)
    expect(rules.map(rule => sim.target.image.acls.has(rule))).toEqual([true, true])
  }))

test('a wildcard ACL does not expose a topic that another mirror copies without its ACLs', () =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    for (const name of ['orders', 'salaries']) await create(sim.source, name)
    await createAcls(senderOf(sim.source), [acl('*'), acl('salaries', { permission: 'DENY' }), acl('orders')])
    await sim.createMirror({ name: 'other', topics: 'salaries', copiesAcls: false })
    await sim.createMirror({ topics: 'orders' })
    await sim.target.sleep(PASS_MS)
    expect([...sim.target.image.acls.all()]).toEqual([acl('orders')])
  }))

test('a pass that began before a topic was excluded does not create it', () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    await sim.createMirror()
    const formerLink = target.image.mirrors.links.get('main')!
    await alter(sim, { isNew: false, excludedTopics: 'private' })
    await create(source, 'private')
    const { links } = await target.machine(1).running!.mirrors.load()
    expect(await links.discover(formerLink)).toEqual([])
    expect(target.image.topicByName('private')).toBeUndefined()
  }))

test('a delayed Fetch response does not confirm the current log of the source', () =>
  withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    await create(source, 'orders')
    await sim.createMirror()
    await sim.caughtUp('orders')
    const { copier } = await target.machine(1).running!.mirrors.load()
    source.tcp.latencies.set(remoteNameOf(1), 400)
    await target.sleep(3_000)
    for (let left = 100; left > 0; left--) {
      await target.sleep(100)
      expect(copier.localProgress('main')[0]?.confirmedAgeMs).toBeGreaterThanOrEqual(400)
    }
  }))

test.each(['main', 'renamed'])('the new mirror %s deletes the revoked ACLs that a deleted one has copied', name =>
  withSimMirror({ source: SECURED, target: SECURED }, async sim => {
    const { source, target } = sim
    const aclOf = (user: string): AclRule => acl('orders', { principal: `User:${user}` })
    await create(source, 'orders')
    await createAcls(senderOf(source), ['early', 'late', 'own'].map(aclOf))
    await createAcls(senderOf(target), [aclOf('own')])
    await sim.createMirror()
    await target.sleep(PASS_MS)
    await control(sim, 'delete')
    if (name !== 'main') await deleteTopic(target.session().client, 'orders')
    await deleteAcls(senderOf(source), [aclOf('early')])
    const { findings } = await alter(sim, { name })
    await target.sleep(PASS_MS)
    await deleteAcls(senderOf(source), ['late', 'own'].map(aclOf))
    await target.sleep(PASS_MS)
    expect([...target.image.acls.all()]).toEqual([aclOf('own')])
    const outcomeOf = (user: string) => findings.find(({ message }) => message.includes(`User:${user}`))?.outcome
    expect(['late', 'own'].map(outcomeOf)).toEqual(['copied', 'skipped'])
    expect(target.image.mirrors.deletedLinks.size).toBe(0)
  })
)

test.each([null, 'none'])(
  'the registry allows for the uncopied schemas of a deleted mirror with registry %s',
  schemaRegistry =>
    withSimMirror(SINGLE, async sim => {
      const { source, target } = sim
      const hasSchemas = schemaRegistry === null
      const lookUp = async () => (await callRegistry(target, 1, 'GET /schemas/ids/77')).status
      await create(source, 'orders')
      await sim.createMirror({ schemaRegistry })
      await control(sim, 'delete')
      expect((await register(target, 'int')) !== (await register(source, 'long'))).toBe(hasSchemas)
      expect(await lookUp()).toBe(hasSchemas ? 503 : 404)
      await target.send(promoteMirrorApi, { name: 'main', topics: null, isForced: true })
      expect(await lookUp()).toBe(404)
    })
)
