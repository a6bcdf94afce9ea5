import { expect, test } from 'vitest'
import { addressOf } from '../../src/handlers/advertised-brokers.ts'

const session = { listener: 'OUTSIDE', advertised: { host: '10.0.0.1', port: 9092 } } as never
const one = { nodeId: 1, host: 'one', port: 1, rack: null, endpoints: { OUTSIDE: { host: 'one.example', port: 9092 } } }
const two = { ...one, nodeId: 2, host: 'two', endpoints: {} }
const among = (...brokers: readonly { nodeId: number }[]) => {
  return { nodeId: 1, image: { brokers: new Map(brokers.map(broker => [broker.nodeId, broker])) as never } }
}

test('a single broker advertises the address that the client connected to', () => {
  expect(addressOf(one, session, among(one))).toEqual({ host: '10.0.0.1', port: 9092 })
})

test('in a cluster, all brokers advertise the same address for a broker', () => {
  expect(addressOf(one, session, among(one, two))).toEqual({ host: 'one.example', port: 9092 })
  expect(addressOf(one, session, { ...among(one, two), nodeId: 2 })).toEqual({ host: 'one.example', port: 9092 })
  expect(addressOf(two, session, among(one, two))).toMatchObject({ host: 'two', port: 1 })
})

test('a broker that is registered with port 0 advertises its bound port', () => {
  const chosen = { ...one, endpoints: { OUTSIDE: { host: 'one', port: 0 } } }
  expect(addressOf(chosen, session, among(chosen, two))).toEqual({ host: '10.0.0.1', port: 9092 })
})
