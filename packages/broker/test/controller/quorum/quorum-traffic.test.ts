import type { NodeMessage } from '@streambus/raft/embedded'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumTraffic } from '../../../src/controller/quorum/quorum-network.ts'

test('each heartbeat reports its round-trip time, or a missing response at the next heartbeat', () => {
  const clock = new ManualClock()
  const messages: string[] = []
  const traffic = new QuorumTraffic(clock, {
    message: (type, direction) => void messages.push(`${type} ${direction}`),
    peerResponded: (peer, ms) => void messages.push(`${peer} after ${ms}`),
    peerSilent: peer => void messages.push(`${peer} silent`)
  })
  const beat = (to: string) =>
    traffic.onSent({ from: '1-a', to, term: 1, body: { kind: 'heartbeat', commitIndex: 1, round: 0 } })
  const receive = (from: string, body: NodeMessage['body']) =>
    traffic.onReceived({ from, to: '1-a', term: 1, body } as NodeMessage)
  beat('2-b')
  clock.advance(7)
  receive('2-b', { kind: 'heartbeat-result', round: 0 })
  expect(messages.splice(0)).toEqual(['heartbeat out', 'heartbeat-result in', '2 after 7'])
  beat('2-b')
  beat('2-b')
  expect(messages.splice(0)).toEqual(['heartbeat out', 'heartbeat out', '2 silent'])
  // A heartbeat on the old connection gets no response, and does not count for the new one.
  traffic.onConnected('2-b')
  beat('2-b')
  expect(messages.splice(0)).toEqual(['heartbeat out'])
  // The broker becomes a follower, and later the leader again.
  receive('2-b', { kind: 'heartbeat', commitIndex: 1, round: 0 })
  beat('2-b')
  expect(messages).toEqual(['heartbeat in', 'heartbeat out'])
})
