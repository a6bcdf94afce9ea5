import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { AutoCreation } from '../../src/controller/auto-creation.ts'

/** Topic creations that the test completes explicitly. */
function openCreation(options: { readonly exists?: (name: string) => boolean } = {}) {
  const commands: { readonly names: readonly string[]; readonly end: (errorCode: number) => void }[] = []
  const creation = new AutoCreation({
    exists: options.exists ?? (() => false),
    monotonicMs: () => 0,
    create: names => {
      const { promise, resolve } = Promise.withResolvers<readonly number[]>()
      const end = (errorCode: number): void => resolve(names.map(() => errorCode))
      commands.push({ names, end })
      return promise
    }
  })
  return { creation, commands }
}

test('a name that is being created is waited for, not created again', async () => {
  const { creation, commands } = openCreation()
  const first = creation.ensure(['a', 'b'])
  const second = creation.ensure(['b', 'c', 'c'])
  expect(commands.map(({ names }) => names)).toEqual([['a', 'b'], ['c']])
  commands[1]?.end(0)
  await Promise.resolve()
  commands[0]?.end(37)
  expect([...(await first)]).toEqual([
    ['a', 37],
    ['b', 37]
  ])
  expect([...(await second)]).toEqual([['b', 37]])
})

test('after a creation has completed, the next request starts a new one', async () => {
  const { creation, commands } = openCreation()
  const first = creation.ensure(['a'])
  commands[0]?.end(37)
  await first
  const second = creation.ensure(['a'])
  expect(commands).toHaveLength(2)
  commands[1]?.end(36)
  // Another client has created the topic first, which counts as success.
  expect((await second).size).toBe(0)
})

test('nothing is created for existing or invalid names', async () => {
  const { creation, commands } = openCreation({ exists: name => name === 'here' })
  expect([...(await creation.ensure(['here', 'a/b', '', '__cluster_metadata']))]).toEqual([
    ['a/b', 17],
    ['', 17],
    ['__cluster_metadata', 17]
  ])
  expect(commands).toEqual([])
})

test('a failed creation fails only the requests that wait for it', async () => {
  let isBroken = true
  const creation = new AutoCreation({
    exists: () => false,
    monotonicMs: () => 0,
    create: async names => {
      if (isBroken) throw new Error('the log is gone')
      return names.map(() => 37)
    }
  })
  const [first, second] = [creation.ensure(['a', 'b']), creation.ensure(['b'])]
  await expect(first).rejects.toThrow('the log is gone')
  await expect(second).rejects.toThrow('the log is gone')
  isBroken = false
  expect((await creation.ensure(['a'])).get('a')).toBe(37)
})

test('1,000 topics are created at once, then 100 per second', async () => {
  let nowMs = 0
  const creation = new AutoCreation({
    exists: () => false,
    monotonicMs: () => nowMs,
    create: async names => names.map(() => 0)
  })
  const names = Array.from({ length: 1_001 }, (_, i) => `t${i}`)
  expect([...(await creation.ensure(names))]).toEqual([['t1000', Errors.UNKNOWN_TOPIC_OR_PARTITION.code]])
  const createdCounts = []
  for (const ms of [1_000, 9, 2, 3_600_000]) {
    nowMs += ms
    createdCounts.push(names.length - (await creation.ensure(names)).size)
  }
  expect(createdCounts).toEqual([100, 0, 1, 1_000])
})
