import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { ControllerClient, type ControllerClientOptions } from '../../src/cluster/controller-client.ts'
import { ProposalRefused } from '../../src/controller/metadata-stream.ts'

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
