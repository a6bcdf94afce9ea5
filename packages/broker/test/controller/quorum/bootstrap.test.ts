import type { HandshakeResponse } from '@streambus/raft/network'
import { expect, test } from 'vitest'
import { BOOTSTRAP_REQUEST, countVotes, decodeBallot, encodeBallot } from '../../../src/controller/quorum/bootstrap.ts'

const newBroker = (id: string, greeting: string): HandshakeResponse => {
  return { id, cluster: '', incarnation: id, isNew: true, refusal: null, greeting }
}

test('the ballot has a stable wire format, and fits the handshake', () => {
  const ballot = { seeds: ['a:9093'], vote: '1f' }
  expect([BOOTSTRAP_REQUEST, encodeBallot(ballot)]).toEqual(['bootstrap', '{"seeds":["a:9093"],"vote":"1f"}'])
  expect(decodeBallot(encodeBallot(ballot))).toEqual(ballot)
  for (const text of ['', 'null', '{}', '{"seeds":[1],"vote":null}']) expect(decodeBallot(text)).toBeNull()
  const seeds = Array.from({ length: 500 }, (_, i) => `broker-${i}.example:9093`)
  expect(JSON.stringify(newBroker('1f', encodeBallot({ seeds, vote: '1f' }))).length).toBeLessThan(4_096)
})

test('a broker of an older release, which has no ballot, lets the first of the list create the cluster', () => {
  const seeds = ['b:1', 'a:1']
  const survey = new Map([
    ['b:1', newBroker('b', encodeBallot({ seeds, vote: null }))],
    ['a:1', newBroker('a', '')]
  ])
  expect(countVotes(survey, { id: 'b', seeds })).toEqual({ vote: 'b', obstacle: null })
})

test('a broker that votes for itself waits for the votes of the others', () => {
  // Each machine resolves "localhost" to a different broker.
  const seeds = ['localhost:1', 'b:1']
  const survey = new Map([
    ['localhost:1', newBroker('a', encodeBallot({ seeds, vote: 'a' }))],
    ['b:1', newBroker('b', encodeBallot({ seeds, vote: 'b' }))]
  ])
  expect(countVotes(survey, { id: 'a', seeds }).obstacle).toContain('b:1 has not agreed')
})
