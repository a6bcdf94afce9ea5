import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { ControllerClient, type ControllerClientOptions } from '../../src/cluster/controller-client.ts'
import { ProposalRefused } from '../../src/controller/quorum/metadata-stream.ts'
import { yieldToEventLoop } from '../completed.ts'

const REGISTRATION = { nodeId: 1, host: 'n1', port: 9092, rack: null, isClean: true, clusterId: 'cluster' }

/** Registers with a controller whose first response is lost. */
async function register(beforeRetry: () => void): Promise<{ outcome: unknown; attempts: number }> {
  const clock = new ManualClock()
  const lost = new ProposalRefused('NOT_CONTROLLER', 'the response was lost')
  const cluster = { register: vi.fn().mockRejectedValueOnce(lost).mockResolvedValue(undefined) }
  const options = { clock, queue: { isActive: true }, cluster, controller: {}, apis: {}, quorumAdmin: {}, beforeRetry }
  const outcome = new ControllerClient(options as unknown as ControllerClientOptions).routed.cluster
    .register(REGISTRATION)
    .then(
      () => 'registered',
      (error: unknown) => error
    )
  await new Promise(resolve => setImmediate(resolve))
  clock.advance(1_000)
  return { outcome: await outcome, attempts: cluster.register.mock.calls.length }
}

test('planted: startup fails when the response to its registration is lost', async () => {
  expect(await register(() => {})).toEqual({ outcome: 'registered', attempts: 2 })
})

test('a cancelled startup does not retry its registration', async () => {
  const cancelled = new Error('cancelled')
  const result = await register(() => {
    throw cancelled
  })
  expect(result).toEqual({ outcome: cancelled, attempts: 1 })
})

function clientWith(parts: object): ControllerClient {
  const unused = { cluster: {}, controller: {}, apis: {}, quorumAdmin: {} }
  const options = { clock: new ManualClock(), queue: { isActive: true }, ...unused, ...parts }
  return new ControllerClient(options as unknown as ControllerClientOptions)
}

test('a broker is up to date only once it has applied the index that the controller knows', async () => {
  const applied = Promise.withResolvers<void>()
  const store = { reached: (index: number) => (index < 9 ? Promise.resolve() : applied.promise) }
  const results: boolean[] = []
  const client = clientWith({ store, apis: { catchUp: async () => 9 } })
  void client.isUpToDate().then(result => results.push(result))
  await yieldToEventLoop()
  expect(results).toEqual([])
  applied.resolve()
  await yieldToEventLoop()
  expect(results).toEqual([true])
})

test('an election or a reassignment that no controller decides returns NOT_CONTROLLER for each partition', async () => {
  const reject = (): Promise<never> => Promise.reject(new ProposalRefused('NOT_CONTROLLER', 'the response was lost'))
  const { cluster } = clientWith({ cluster: { electLeaders: reject, reassign: reject } }).routed
  const partitions = [0, 1].map(index => ({ topicId: 'T', index, replicas: [1] }))
  expect(await cluster.electLeaders(partitions, false)).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
  expect(await cluster.reassign(partitions)).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
})
