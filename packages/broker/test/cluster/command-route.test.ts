import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { CommandRoute } from '../../src/cluster/command-route.ts'
import { PeerCallFailed } from '../../src/rpc/peer-calls.ts'
import { yieldToEventLoop } from '../completed.ts'

test('when the active controller exits, only idempotent commands are retried on the next one', async () => {
  const clock = new ManualClock()
  const requests: string[] = []
  const route = new CommandRoute({
    clock,
    isLocalController: () => false,
    leader: () => `${requests.length + 1}-disk`,
    call(to, name) {
      requests.push(`${name} ${to}`)
      const isFirst = requests.length % 2 === 1
      return isFirst
        ? Promise.reject(new PeerCallFailed('unknown', 'it has ended'))
        : Promise.resolve({ answer: null, index: 1 })
    },
    reached: () => Promise.resolve(),
    timeoutMs: () => 1_000
  })
  const unused = (): Promise<never> => Promise.reject(new Error('decided here'))
  const { register, createTopics } = route.wrap({ register: unused, createTopics: unused }, [
    'register',
    'createTopics'
  ])
  const registered = register()
  await new Promise(setImmediate)
  clock.advance(50)
  await registered
  await expect(createTopics()).rejects.toThrow('it has ended')
  expect(requests).toEqual(['register 1-disk', 'register 2-disk', 'createTopics 3-disk'])
})

/** The first request gets no response. `sent` has the controller of each request. */
function withLostResponse() {
  const clock = new ManualClock()
  const quorum = { leader: '1-disk' as string | null }
  const sent: string[] = []
  const route = new CommandRoute({
    clock,
    isLocalController: () => false,
    leader: () => quorum.leader,
    call: (to, _name, _args, timeoutMs) =>
      new Promise((resolve, reject) => {
        if (sent.push(to) > 1) resolve({ answer: 'done', index: 1 })
        else clock.after(timeoutMs, () => reject(new PeerCallFailed('unknown', 'no response')))
      }),
    reached: () => Promise.resolve(),
    timeoutMs: () => 30_000
  })
  const unused = (): Promise<never> => Promise.reject(new Error('this broker is not the controller'))
  const commands = route.wrap({ register: unused, createTopics: unused }, ['register', 'createTopics'])
  const outcomes: unknown[] = []
  const send = (name: keyof typeof commands): void => {
    const note = (outcome: unknown): void => void outcomes.push(outcome)
    commands[name]().then(note, note)
  }
  const advance = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 50) {
      clock.advance(50)
      await yieldToEventLoop()
    }
  }
  return { quorum, sent, outcomes, send, advance }
}

test.each([
  { name: 'register', controllers: ['1-disk', '2-disk'], outcome: 'done' },
  { name: 'createTopics', controllers: ['1-disk'], outcome: { errorName: 'NOT_CONTROLLER' } }
] as const)('a pending $name ends as soon as another broker is the controller', async each => {
  const { quorum, sent, outcomes, send, advance } = withLostResponse()
  send(each.name)
  // The same broker may win the election, and respond.
  quorum.leader = null
  await advance(500)
  expect(outcomes).toEqual([])
  quorum.leader = '2-disk'
  await advance(500)
  expect({ sent, outcomes }).toMatchObject({ sent: each.controllers, outcomes: [each.outcome] })
})

test.each([
  { name: 'register', sent: ['1-disk', '1-disk'], outcomes: ['done'] },
  { name: 'createTopics', sent: ['1-disk'], outcomes: [] }
] as const)('after a lost response, $name is repeated only if it is idempotent', async ({ name, ...expected }) => {
  const { sent, outcomes, send, advance } = withLostResponse()
  send(name)
  await advance(10_000)
  expect({ sent, outcomes }).toEqual(expected)
})
