import type { NodeMessage } from '@streambus/raft/embedded'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumTraffic } from '../../../src/controller/quorum/quorum-network.ts'

test('each heartbeat is answered after a time, or not before the next one', () => {
  const clock = new ManualClock()
  const said: string[] = []
  const traffic = new QuorumTraffic(clock, {
    message: (type, direction) => void said.push(`${type} ${direction}`),
    peerResponded: (peer, ms) => void said.push(`${peer} after ${ms}`),
    peerSilent: peer => void said.push(`${peer} silent`)
  })
  const beat = (to: string) =>
    traffic.sent({ from: '1-a', to, term: 1, body: { kind: 'heartbeat', commitIndex: 1, round: 0 } })
  const hear = (from: string, body: NodeMessage['body']) =>
    traffic.received({ from, to: '1-a', term: 1, body } as NodeMessage)
  beat('2-b')
  clock.advance(7)
  hear('2-b', { kind: 'heartbeat-result', round: 0 })
  expect(said.splice(0)).toEqual(['heartbeat out', 'heartbeat-result in', '2 after 7'])
  beat('2-b')
  beat('2-b')
  expect(said.splice(0)).toEqual(['heartbeat out', 'heartbeat out', '2 silent'])
  // What was asked over the old connection has no answer any more, and says nothing of the new one.
  traffic.connected('2-b')
  beat('2-b')
  expect(said.splice(0)).toEqual(['heartbeat out'])
  // It follows somebody else, and leads again later.
  hear('2-b', { kind: 'heartbeat', commitIndex: 1, round: 0 })
  beat('2-b')
  expect(said).toEqual(['heartbeat in', 'heartbeat out'])
})
