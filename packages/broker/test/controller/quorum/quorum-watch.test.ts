import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { QuorumObserver } from '../../../src/controller/quorum/quorum-watch.ts'

test('lost elections and leader changes are reported', () => {
  const clock = new ManualClock()
  const messages: unknown[] = []
  const watch = new QuorumObserver(clock, {
    electionLost: how => void messages.push(how),
    leaderChanged: leaderlessMs => void messages.push(leaderlessMs),
    quorumLost: () => expect.fail('no tick'),
    quorumRestored: () => expect.fail('no tick')
  })
  watch.onStateChange({ role: 'follower', term: 4, leader: null })
  clock.advance(100)
  watch.onStateChange({ role: 'follower', term: 4, leader: '2-b' })
  expect(messages.splice(0), 'the first leader since the start is no other one').toEqual([])
  watch.onStateChange({ role: 'pre-candidate', term: 4, leader: null })
  watch.onStateChange({ role: 'candidate', term: 5, leader: null })
  clock.advance(300)
  watch.onStateChange({ role: 'pre-candidate', term: 5, leader: null })
  watch.onStateChange({ role: 'candidate', term: 6, leader: null })
  expect(messages.splice(0)).toEqual(['timeout'])
  clock.advance(50)
  watch.onStateChange({ role: 'follower', term: 6, leader: '3-c' })
  expect(messages.splice(0)).toEqual(['lost', 350])
  watch.onStateChange({ role: 'leader', term: 7, leader: '1-a' })
  expect(messages).toEqual([0])
})
