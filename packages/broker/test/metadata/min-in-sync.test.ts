import { describe, expect, test } from 'vitest'
import { explicitConfigs, MIN_IN_SYNC } from '../../src/metadata/min-in-sync.ts'
import { change, plainChanges } from '../controller/harness.ts'
import { openTopic } from '../controller/one-topic.ts'

const TOPIC = { resource: 'topic', name: 't', validateOnly: false } as const

describe.each([
  ['computed only', false],
  ['also stored for older brokers', true]
])('the default is %s', (_, isStored) => {
  const options = { hasOlderBrokers: () => isStored }
  const storedTwo = isStored ? '2' : undefined

  test('it follows the replication factor, but not while replicas are being added', async () => {
    const { controller, minimum, stored, reassign, catchUp } = await openTopic([1], options)
    const state = async () => {
      await controller.alignMinInSync()
      return [minimum(), stored()]
    }
    await reassign([1, 2, 3])
    expect(await state()).toEqual([1, undefined])
    await catchUp(2, 3)
    expect(await state()).toEqual([2, storedTwo])
    await reassign([1, 2])
    expect(await state()).toEqual([1, undefined])
  })

  test('an explicit value survives a shrink, capped at the replication factor', async () => {
    const { controller, minimum, stored, reassign, catchUp, setMinimum } = await openTopic([1, 2, 3], options)
    await setMinimum('t', '2')
    await reassign([1])
    await controller.alignMinInSync()
    expect([minimum(), stored()]).toEqual([1, '2'])
    await reassign([1, 2])
    expect(minimum()).toBe(1)
    await catchUp(2)
    expect(minimum()).toBe(2)
  })

  test('neither replacing all settings nor deleting an explicit value removes it', async () => {
    const { controller, topic, minimum, stored, setMinimum } = await openTopic([1, 2, 3], {
      ...options,
      configChanges: (alteration, current) => {
        const removed = alteration.isReplacement ? [...current.keys()].map(key => [key, null] as const) : []
        return new Map([...removed, ...plainChanges(alteration)])
      }
    })
    await controller.alterConfigs({ ...TOPIC, ...change('retention.ms', '5'), isReplacement: true })
    expect([minimum(), stored(), [...explicitConfigs(topic()).keys()]]).toEqual([2, storedTwo, ['retention.ms']])
    await setMinimum('t', '3')
    await setMinimum('t', null)
    expect([minimum(), stored(), explicitConfigs(topic()).has(MIN_IN_SYNC)]).toEqual([2, storedTwo, false])
  })

  test.each([1, 3])('a cluster-wide value of %i reaches existing topics', async value => {
    const { minimum, stored, setMinimum } = await openTopic([1, 2, 3], options)
    await setMinimum('', String(value))
    expect([minimum(), stored()]).toEqual([value, undefined])
    await setMinimum('', null)
    expect([minimum(), stored()]).toEqual([2, storedTwo])
  })
})

const OLDER = { hasOlderBrokers: () => true }

test.each(['t', ''])('for older leaders, a lower minimum for "%s" clears `eligible` in the same batch', async of => {
  const { partition, fence, unfence, setMinimum } = await openTopic([1, 2, 3], OLDER)
  await fence(3, 2)
  expect(partition().eligible).toContain(2)
  await setMinimum(of, '1')
  expect(partition().eligible).toEqual([])
  await fence(1)
  await unfence(2)
  expect(partition().leader).toBe(-1)
})

test('a newer leader releases the eligible replicas itself once the minimum is lower', async () => {
  const { controller, partition, proposeIsr, setMinimum } = await openTopic([1, 2, 3])
  await proposeIsr([1])
  await setMinimum('t', '1')
  await controller.alignMinInSync()
  expect(partition().eligible).toEqual([2, 3])
  await proposeIsr([1])
  expect(partition().eligible).toEqual([])
})

test("the controller goes by another broker's lower value, because that broker may lead", async () => {
  const { partition, proposeIsr, setMinimum } = await openTopic([2, 3, 4])
  await setMinimum('2', '1')
  await proposeIsr([2])
  expect(partition().eligible ?? []).toEqual([])
})

test('deleting a value keeps `eligible` when the inherited minimum still protects it', async () => {
  const { partition, proposeIsr, setMinimum } = await openTopic([1, 2, 3], OLDER)
  await setMinimum('t', '3')
  await proposeIsr([1])
  await setMinimum('t', null)
  expect(partition().eligible).toEqual([2, 3])
})

test('a default that an older release stored goes when the feature level is raised, and not before', async () => {
  let isStored = true
  const opened = await openTopic([1, 2, 3], { hasOlderBrokers: () => isStored })
  const { controller, queue, partition, minimum, stored, proposeIsr } = opened
  // An older controller commits only this record, without updating the topics.
  const record = { type: 'config', resource: 'broker', name: '', key: MIN_IN_SYNC, value: '1' } as const
  await queue.run('alter_configs', () => ({ records: [record], respond: () => undefined }))
  await proposeIsr([1])
  await controller.alignMinInSync()
  expect([minimum(), stored(), partition().eligible]).toEqual([2, '2', [2, 3]])
  isStored = false
  await controller.alignMinInSync()
  expect([minimum(), stored()]).toEqual([1, undefined])
})

test('a higher value of one broker applies to a topic with a stored default, which stays for the others', async () => {
  const { minimum, stored, setMinimum } = await openTopic([1, 2, 3], OLDER)
  await setMinimum('1', '3')
  expect([minimum(), stored()]).toEqual([3, '2'])
})

test('a default that an older controller dropped is stored again', async () => {
  const { controller, queue, stored } = await openTopic([1, 2, 3], OLDER)
  const record = { type: 'config', resource: 'topic', name: 't', key: MIN_IN_SYNC, value: null } as const
  await queue.run('alter_configs', () => ({ records: [record], respond: () => undefined }))
  await controller.alignMinInSync()
  expect(stored()).toBe('2')
})
