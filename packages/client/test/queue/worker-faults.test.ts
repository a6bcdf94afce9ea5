import { DELAY_HEADER } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import type { Job } from '../../src/queue/index.ts'
import { openQueue, range, untilAborted } from './fixtures.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterEach(() => broker.faults.clear())
afterAll(() => broker.stop())

test.each(['a stall', 'a shutdown'])('prefetched jobs lose no attempt and get no backoff after %s', async cause => {
  const { queue } = openQueue<number>({ ...broker.clients.queue, backoff: '1h' })
  await Promise.all(range(310).map(n => queue.add(n)))
  const blocked = Promise.withResolvers<void>()
  const handler = ({ data, signal }: Job<number>): unknown => {
    if (data < 300) return null
    blocked.resolve()
    return untilAborted(signal)
  }
  const worker = queue.work(handler, { onFailed: () => {} })
  await blocked.promise
  if (cause === 'a shutdown') await worker.close({ timeout: 0 })
  const attempts: number[] = []
  queue.work(job => attempts.push(job.attempt))
  await expect.poll(() => attempts).toEqual(range(9).map(() => 1))
})

test('a later, shorter timeout ends a close although the broker does not respond', async () => {
  const { queue, name } = openQueue<string>(broker.clients.queue)
  await queue.add('running')
  const started = Promise.withResolvers<Job>()
  queue.work(job => {
    started.resolve({ ...job })
    return new Promise(() => {})
  })
  const { signal } = await started.promise
  for (const api of ['Produce', 'ShareAcknowledge'] as const) await broker.faults.delay({ api, ms: 600_000 })
  const sent = queue.add('sent').catch(error => error)
  await expect.poll(() => broker.requests({ api: 'Produce', topic: name })).toHaveLength(2)
  const unsent = queue.add('unsent').catch(error => error)
  await Promise.all([queue.close({ timeout: '1h' }), queue.close({ timeout: 0 })])
  expect(signal.reason).toMatchObject({ code: 'CLOSED' })
  expect(await sent).toMatchObject({ code: 'ADD_UNCONFIRMED', cause: { code: 'CLOSED' } })
  expect(await unsent).toMatchObject({ code: 'CLOSED' })
})

test('a worker reports once that its group delivers delayed jobs early', async () => {
  const { queue, errors, name } = openQueue({ ...broker.clients.queue, delays: false })
  let count = 0
  await queue.work(() => count++).ready()
  for (const expected of [1, 2]) {
    await broker.produce(name, { value: {}, headers: { [DELAY_HEADER]: '3600000' } })
    await expect.poll(() => [count, errors.length]).toEqual([expected, 1])
  }
  await queue.close()
  expect(errors).toMatchObject([{ code: 'DELAYS_DISABLED', message: expect.stringContaining('job 0:0') }])
})
