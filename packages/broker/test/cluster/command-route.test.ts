import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { CommandRoute } from '../../src/cluster/command-route.ts'
import { PeerCallFailed } from '../../src/cluster/peer-calls.ts'

test('when the broker that decides ends, only what may happen twice is asked of the next one', async () => {
  const clock = new ManualClock()
  const asked: string[] = []
  const route = new CommandRoute({
    clock,
    isHere: () => false,
    leader: () => `${asked.length + 1}-disk`,
    call(to, name) {
      asked.push(`${name} ${to}`)
      const isFirst = asked.length % 2 === 1
      return isFirst
        ? Promise.reject(new PeerCallFailed('unknown', 'it has ended'))
        : Promise.resolve({ answer: null, index: 1 })
    },
    reached: () => Promise.resolve(),
    timeoutMs: () => 1_000
  })
  const unused = (): Promise<never> => Promise.reject(new Error('decided here'))
  const { register, createTopics } = route.through({ register: unused, createTopics: unused }, [
    'register',
    'createTopics'
  ])
  const registered = register()
  await new Promise(setImmediate)
  clock.advance(50)
  await registered
  await expect(createTopics()).rejects.toThrow('it has ended')
  expect(asked).toEqual(['register 1-disk', 'register 2-disk', 'createTopics 3-disk'])
})
