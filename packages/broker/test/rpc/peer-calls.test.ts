import { ManualClock } from '@streambus/testkit'
import { beforeEach, expect, test } from 'vitest'
import { ProposalRefused } from '../../src/controller/quorum/metadata-stream.ts'
import { PeerCalls } from '../../src/rpc/peer-calls.ts'

let clock: ManualClock
let isCut: boolean
let peers: Record<string, PeerCalls>
let create: (name: string, firstId?: number) => PeerCalls
let release: () => void

beforeEach(() => {
  clock = new ManualClock()
  isCut = false
  create = (name, firstId = 0) =>
    new PeerCalls({
      clock,
      firstId,
      send: (to, bytes) => {
        if (isCut || peers[to] === undefined) return false
        const copy = Buffer.from(bytes)
        queueMicrotask(() => peers[to]?.receive(name, copy))
        return true
      },
      handle: async (question, args, from) => {
        if (question === 'refuse') throw new ProposalRefused('NOT_CONTROLLER', 'not me')
        if (question === 'wait') return new Promise(() => {})
        if (question === 'hold') await new Promise<void>(resolve => void (release = resolve))
        return { question, args, from }
      }
    })
  peers = { a: create('a'), b: create('b') }
})

const call = (name: string, ...args: readonly unknown[]) => (peers['a'] as PeerCalls).call('b', name, args, 1_000)

test('requests and responses can be any plain data', async () => {
  const args = [{ configs: new Map([['k', 'v']]), list: [null, 1, -1, true] }, 2 ** 50]
  expect(await call('echo', ...args)).toEqual({ question: 'echo', args, from: 'a' })
})

test('an error comes back with its name', async () => {
  await expect(call('refuse')).rejects.toMatchObject({ reason: 'NOT_CONTROLLER', message: 'not me' })
})

test('a request that was not sent is distinguished from one with an unknown outcome', async () => {
  const late = expect(call('wait')).rejects.toMatchObject({ reason: 'unknown' })
  clock.advance(1_000)
  await late
  const ended = expect(call('wait')).rejects.toMatchObject({ reason: 'unknown', message: 'broker b has exited' })
  peers['a']?.onPeerExited('b')
  await ended
  isCut = true
  await expect(call('echo')).rejects.toMatchObject({ reason: 'unreachable' })
})

test('a message that is neither a request nor a response is ignored', async () => {
  for (const bytes of [[5], [0xc0], [0xc1], []]) peers['b']?.receive('a', Buffer.from(bytes))
  expect(await call('echo')).toMatchObject({ question: 'echo' })
})

test('a response to the previous process is ignored', async () => {
  void call('hold', 'before').catch(() => {})
  await Promise.resolve()
  peers['a'] = create('a', 1_000)
  const own = call('wait')
  release()
  await new Promise(resolve => setImmediate(resolve))
  clock.advance(1_000)
  await expect(own).rejects.toMatchObject({ reason: 'unknown' })
})
