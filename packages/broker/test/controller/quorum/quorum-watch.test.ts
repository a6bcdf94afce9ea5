import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumWatch } from '../../../src/controller/quorum/quorum-watch.ts'

test('elections that this broker has lost, and leaders that came after others', () => {
  const clock = new ManualClock()
  const said: unknown[] = []
  const watch = new QuorumWatch(clock, {
    defeated: how => void said.push(how),
    leaderChanged: leaderlessMs => void said.push(leaderlessMs),
    quorumLost: () => expect.fail('no tick'),
    quorumRestored: () => expect.fail('no tick')
  })
  watch.onStateChange({ role: 'follower', term: 4, leader: null })
  clock.advance(100)
  watch.onStateChange({ role: 'follower', term: 4, leader: '2-b' })
  expect(said.splice(0), 'the first leader since the start is no other one').toEqual([])
  watch.onStateChange({ role: 'pre-candidate', term: 4, leader: null })
  watch.onStateChange({ role: 'candidate', term: 5, leader: null })
  clock.advance(300)
  watch.onStateChange({ role: 'pre-candidate', term: 5, leader: null })
  watch.onStateChange({ role: 'candidate', term: 6, leader: null })
  expect(said.splice(0)).toEqual(['timeout'])
  clock.advance(50)
  watch.onStateChange({ role: 'follower', term: 6, leader: '3-c' })
  expect(said.splice(0)).toEqual(['lost', 350])
  watch.onStateChange({ role: 'leader', term: 7, leader: '1-a' })
  expect(said).toEqual([0])
})
