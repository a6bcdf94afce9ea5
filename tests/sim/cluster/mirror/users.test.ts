// A standby copies the SCRAM users of its primary.
import { createRequire } from 'node:module'
import { alterMirror, controlMirror, describeMirror } from '@streambus/admin/mirror'
import { expect, test } from 'vitest'
import { mirrorPromote, mirrorRejoin, mirrorSwitch } from '../parts.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { runCommand } from './command-script.ts'
import { withSimMirror } from './scripted.ts'
import { EXPORT_SETTINGS, keysOf, setPassword } from './user-script.ts'

const simulation = createRequire(import.meta.url)('../sim-cluster.ts') as { SimCluster: typeof SimCluster }

const SINGLE = { brokers: 1, settings: EXPORT_SETTINGS }
const OPTIONS = { source: SINGLE, target: SINGLE }
const STANDBY = { isStandby: true }
/** Longer than the interval of the copy. */
const PASS_MS = 17_000

/** The problems and warnings, as `kind subject`. */
async function reported(cluster: SimCluster): Promise<Record<'problems' | 'warnings', string[]>> {
  const status = await describeMirror(cluster.session().client, 'main')
  for (const { credential } of cluster.image.scramUsers.all())
    for (const secret of [credential.salt, credential.storedKey, credential.serverKey])
      expect(JSON.stringify(status)).not.toContain(secret)
  const textsOf = (list: typeof status.problems): string[] => list.map(({ kind, subject }) => `${kind} ${subject}`)
  return { problems: textsOf(status.problems), warnings: textsOf(status.warnings) }
}

function expectCopies(primary: SimCluster, standby: SimCluster, ...names: string[]): void {
  expect(names.map(name => keysOf(standby, name))).toEqual(names.map(name => keysOf(primary, name)))
}

test('a standby follows new users, passwords and deletions, also after a restart and a new mirror', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    for (const name of ['ann', 'bob', 'eve']) await setPassword(source, name, name)
    await setPassword(source, 'bob', 'bob', 2)
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    expectCopies(source, target, 'ann', 'bob', 'eve')
    expect(await reported(target)).toEqual({ problems: [], warnings: [] })

    await controlMirror(target.session().client, { name: 'main', action: 'delete', topics: null })
    await target.stop('graceful', 1)
    await setPassword(source, 'ann', 'new')
    await setPassword(source, 'bob', null, 2)
    await setPassword(source, 'eve', null)
    target.start(1)
    await target.healed()
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    expectCopies(source, target, 'ann', 'bob', 'eve')
    expect([...target.image.mirrors.userCopies.keys()]).toEqual(['ann', 'bob'])
  }))

test("a copy never changes the standby's own users, even one with the primary's credentials", () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    const names = ['equal', 'other', 'changed', 'partial']
    for (const name of names) await setPassword(source, name, 'first')
    await setPassword(target, 'equal', 'first')
    await setPassword(target, 'other', 'own')
    await setPassword(target, 'partial', 'own', 2)
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    await setPassword(target, 'changed', 'own')
    const ownKeys = names.map(name => keysOf(target, name))
    await target.sleep(PASS_MS)
    expect(await reported(target)).toEqual({
      problems: ['user-missing partial'],
      warnings: ['user-local other', 'user-local changed']
    })
    for (const password of ['second', null]) {
      for (const name of names) await setPassword(source, name, password)
      await target.sleep(PASS_MS)
      expect(names.map(name => keysOf(target, name))).toEqual(ownKeys)
    }

    await setPassword(source, 'other', 'third')
    await setPassword(target, 'other', null)
    await target.sleep(PASS_MS)
    expectCopies(source, target, 'other')
  }))

test("a name in any broker's super.users or admin.users gets no credential from the primary", () => {
  const settings = { 'super.users': 'User:root', 'admin.users': 'viewer:read' }
  return withSimMirror({ source: SINGLE, target: { settings } }, async sim => {
    const { source, target } = sim
    const restartOneWith = async (superUsers: string): Promise<void> => {
      const id = target.ids.find(each => each !== target.controllerId)!
      await target.stop('graceful', id)
      settings['super.users'] = superUsers
      target.start(id)
      await target.healed()
    }
    await restartOneWith('User:root;User:ops')
    for (const name of ['root', 'viewer', 'ops', 'ann']) await setPassword(source, name, 'first')
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    expect([...target.image.scramUsers.names()]).toEqual(['ann'])
    expect((await reported(target)).problems).toEqual(['user-missing root', 'user-missing viewer', 'user-missing ops'])

    const firstKeys = keysOf(target, 'ann')
    await restartOneWith('User:root;User:ann')
    await setPassword(source, 'ann', 'second')
    for (const name of ['root', 'viewer']) await setPassword(target, name, 'own')
    await target.sleep(PASS_MS)
    expect(keysOf(target, 'ann')).toBe(firstKeys)
    expect(await reported(target)).toEqual({
      problems: ['user-privileged ann'],
      warnings: ['user-local root', 'user-local viewer']
    })
    await setPassword(source, 'ann', null)
    await target.sleep(PASS_MS)
    expect(keysOf(target, 'ann')).toBe('')
  })
})

test('after a switch and after a rejoin, the old primary follows the users of the new one', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    for (const name of ['ann', 'bob', 'eve', 'joe']) await setPassword(source, name, name)
    await sim.createMirror(STANDBY)
    await target.sleep(3_000)
    await setPassword(source, 'ann', 'right before the switch')
    await runCommand(target, mirrorSwitch)
    expectCopies(source, target, 'ann')
    await setPassword(target, 'ann', 'after the switch')
    await setPassword(target, 'bob', null)
    await source.sleep(PASS_MS)
    expectCopies(target, source, 'ann', 'bob')

    sim.cutLink()
    await runCommand(source, mirrorPromote, { force: true })
    await setPassword(source, 'ann', 'after the failover')
    await setPassword(source, 'eve', null)
    await setPassword(target, 'joe', 'never copied')
    await setPassword(target, 'late', 'never copied')
    const uncopiedKeys = keysOf(target, 'late')
    sim.restoreLink()
    await runCommand(source, mirrorRejoin)
    await target.sleep(PASS_MS)
    expectCopies(source, target, 'ann', 'eve')
    expect([keysOf(target, 'joe'), keysOf(target, 'late')]).toEqual([uncopiedKeys, uncopiedKeys])
    expect(await reported(target)).toEqual({ problems: [], warnings: ['user-local joe', 'user-local late'] })
  }))

test('a switch is blocked before the promotion if copying the first user would lock out the reverse mirror', () => {
  const settings: Record<string, string> = {}
  return withSimMirror({ source: SINGLE, target: { brokers: 1, settings } }, async sim => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    await sim.createMirror(STANDBY)
    await target.sleep(3_000)
    await setPassword(source, 'ann', 'right before the switch')
    expect(await runCommand(target, mirrorSwitch)).toMatch(/the switch is blocked: .* to its super.users/)
    expect(target.image.topicByName('orders')?.mirror?.state).toBe('mirroring')

    await target.stop('graceful', 1)
    Object.assign(settings, EXPORT_SETTINGS)
    target.start(1)
    await target.healed()
    await target.sleep(3_000)
    expect(await runCommand(target, mirrorSwitch)).toContain('this cluster is the primary')
  })
})

test.each(['a switch', 'a forced failover'])('a switch back after %s keeps the users', first =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    await setPassword(source, 'ann', 'ann')
    const keys = keysOf(source, 'ann')
    await sim.createMirror(STANDBY)
    await target.sleep(3_000)
    if (first === 'a switch') await runCommand(target, mirrorSwitch)
    else {
      await runCommand(target, mirrorPromote, { force: true })
      await runCommand(target, mirrorRejoin)
    }
    await source.sleep(PASS_MS)
    expect(await runCommand(source, mirrorSwitch)).toContain('this cluster is the primary')
    await target.sleep(PASS_MS)
    expect([keysOf(source, 'ann'), keysOf(target, 'ann')]).toEqual([keys, keys])
    await setPassword(source, 'ann', null)
    await target.sleep(PASS_MS)
    expect(keysOf(target, 'ann')).toBe('')
  })
)

test('a standby that enforces less than its primary copies no users', () => {
  const authorizer = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  return withSimMirror(
    { ...OPTIONS, source: { brokers: 1, settings: { ...EXPORT_SETTINGS, ...authorizer } } },
    async sim => {
      await setPassword(sim.source, 'ann', 'ann')
      await sim.createMirror(STANDBY)
      await sim.target.sleep(2_000)
      expect(keysOf(sim.target, 'ann')).toBe('')
      expect((await reported(sim.target)).problems).toEqual(['user-missing ann'])
    }
  )
})

test('copies that are no longer updated are a problem until they are deleted', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    await setPassword(source, 'ann', 'ann')
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    const { definition } = await describeMirror(target.session().client, 'main')
    await alterMirror(target.session().client, { ...definition, name: 'main', isNew: false, copiesAcls: false })
    await setPassword(source, 'ann', null)
    await target.sleep(PASS_MS)
    expect((await reported(target)).problems).toEqual(['user-outdated ann'])
    await setPassword(target, 'ann', null)
    await target.sleep(PASS_MS)
    expect((await reported(target)).problems).toEqual([])
  }))

test('copies are not outdated while another mirror of the same primary updates them', () =>
  withSimMirror(OPTIONS, async sim => {
    await setPassword(sim.source, 'ann', 'ann')
    await sim.createMirror({ ...STANDBY, name: 'other', topics: 'a.*' })
    await sim.createMirror({ ...STANDBY, topics: 'b.*', copiesAcls: false })
    await sim.target.sleep(PASS_MS)
    expect((await reported(sim.target)).problems).toEqual([])
  }))

test('a second standby follows the users of the standby that has taken over', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    const second = new simulation.SimCluster({ ...SINGLE, seed: 3, name: 'second' }, sim.world)
    const follow = ({ bootstrap }: SimCluster) =>
      alterMirror(second.session().client, { ...STANDBY, name: 'main', bootstrap, topics: 'none', isNew: true })
    second.start(1)
    await second.healed()
    await source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    for (const name of ['ann', 'bob', 'eve']) await setPassword(source, name, name)
    await sim.createMirror(STANDBY)
    await follow(source)
    await target.sleep(4_000)
    await runCommand(target, mirrorPromote, { force: true })
    await setPassword(target, 'bob', null)
    await controlMirror(second.session().client, { name: 'main', action: 'delete', topics: null })
    await follow(target)
    await target.sleep(PASS_MS)
    await setPassword(target, 'ann', 'new')
    await setPassword(target, 'eve', null)
    await target.sleep(PASS_MS)
    expectCopies(target, second, 'ann', 'eve')
    expect(await reported(second)).toEqual({ problems: [], warnings: ['user-local bob'] })
  }))

test('a deleted user does not return if two clusters are standbys of each other', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    await setPassword(source, 'ann', 'ann')
    await sim.createMirror({ ...STANDBY, topics: 'east.*' })
    await target.sleep(2_000)
    await setPassword(source, 'ann', null)
    const back = { name: 'back', bootstrap: target.bootstrap, topics: 'west.*', isNew: true, ...STANDBY }
    await alterMirror(source.session().client, back)
    await target.sleep(2 * PASS_MS)
    expect([keysOf(source, 'ann'), keysOf(target, 'ann')]).toEqual(['', ''])
  }))

test('with --no-acls, users are reported instead of copied', () =>
  withSimMirror(OPTIONS, async sim => {
    await setPassword(sim.source, 'ann', 'ann')
    await sim.createMirror({ ...STANDBY, copiesAcls: false })
    await sim.target.sleep(2_000)
    expect(keysOf(sim.target, 'ann')).toBe('')
    expect((await reported(sim.target)).problems).toEqual(['user-missing ann'])
  }))

test('a promotion waits while the copies cannot be updated', () => {
  const settings = { ...EXPORT_SETTINGS }
  return withSimMirror({ ...OPTIONS, source: { brokers: 1, settings } }, async sim => {
    const { source, target } = sim
    const restartWith = async (superUsers: string): Promise<void> => {
      await source.stop('graceful', 1)
      settings['super.users'] = superUsers
      source.start(1)
      await target.sleep(PASS_MS)
    }
    await setPassword(source, 'ann', 'first')
    await sim.createMirror(STANDBY)
    await target.sleep(2_000)
    await restartWith('User:other')
    await setPassword(source, 'ann', 'second')
    expect((await reported(target)).problems).toEqual(['user-not-copied '])
    expect(await runCommand(target, mirrorPromote)).toContain('blocked: cannot copy users')
    await restartWith('User:ANONYMOUS')
    expect(await runCommand(target, mirrorPromote)).toContain('promoted')
    expectCopies(source, target, 'ann')
  })
})

test('a standby that may not read the credentials is not promoted while it lacks a user', () => {
  const settings = { ...EXPORT_SETTINGS }
  return withSimMirror({ ...OPTIONS, source: { brokers: 1, settings } }, async sim => {
    const { source, target } = sim
    await setPassword(source, 'ann', 'first')
    await source.stop('graceful', 1)
    settings['super.users'] = 'User:other'
    source.start(1)
    await source.healed()
    await sim.createMirror(STANDBY)
    expect(await runCommand(target, mirrorPromote)).toContain('blocked: cannot copy users')
    await setPassword(target, 'ann', 'own')
    expect(await runCommand(target, mirrorPromote)).toContain('promoted')
  })
})
