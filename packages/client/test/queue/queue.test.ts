import { freePort, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { commitOffsets, createTopic, withClient } from '../../src/index.ts'
import { type Job, LockLostError, Queue, type QueueOptions, RejectError } from '../../src/queue/index.ts'
import { configure, openQueue, ownConfigs, range, uniqueName, untilAborted } from './fixtures.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: { 'group.share.min.record.lock.duration.ms': 1000 } })
})
afterEach(() => broker.faults.clear())
afterAll(() => broker.stop())

const open = <Data>(options: QueueOptions<Data> = {}, name?: string) =>
  openQueue<Data>({ ...broker.clients.queue, ...options }, name)

describe('add', () => {
  test('batches concurrent jobs, which run although they precede the first worker', async () => {
    const { queue, errors, name } = open<number>({ partitions: 3 })
    const added = await Promise.all(range(500).map(n => queue.add(n)))
    expect(new Set(added.map(({ partition }) => partition)).size).toBe(3)
    expect(await broker.requests({ api: 'Produce', topic: name })).toHaveLength(3)
    const completed = new Map<string, number>()
    queue.work(() => {}, { concurrency: 4, onCompleted: job => completed.set(job.id, job.data) })
    await expect.poll(() => completed.size).toBe(500)
    expect(added.map(({ id }) => completed.get(id))).toEqual(range(500))
    expect(errors).toEqual([])
  })

  test('passes on key, headers and a copy of raw bytes', async () => {
    const { queue } = open<Uint8Array>({ codec: 'bytes' })
    const bytes = Uint8Array.of(0, 255)
    const adding = queue.add(bytes, { key: 'ключ', headers: { trace: 'abc' } })
    bytes.fill(7)
    const job = await new Promise<Job<Uint8Array>>(resolve => queue.work(resolve))
    expect(job).toMatchObject({ ...(await adding), key: 'ключ', headers: { trace: 'abc' }, attempt: 1 })
    expect([...job.data]).toEqual([0, 255])
  })

  test('writes a job once despite a lost response', async () => {
    const { queue, name } = open()
    const fault = await broker.faults.dropResponse({ api: 'Produce', count: 1 })
    expect(await queue.add('once')).toMatchObject({ offset: 0 })
    expect(fault.hits).toBe(1)
    expect(await broker.records(name)).toHaveLength(1)
  })

  test('fails only the job that is too large', async () => {
    const { queue, name } = open<string>()
    await queue.ready()
    await configure(broker.bootstrap, { type: 'topic', name }, { 'max.message.bytes': '2000' })
    const results = await Promise.allSettled(['a', 'x'.repeat(3000), 'b'].map(text => queue.add(text)))
    expect(results).toMatchObject([
      { value: { offset: 0 } },
      { reason: { name: 'QueueError', code: 'MESSAGE_TOO_LARGE' } },
      { value: { offset: 1 } }
    ])
  })

  test('rejects invalid input, and close waits for pending jobs', async () => {
    const { queue, name } = open()
    await expect(queue.add(undefined)).rejects.toThrow('a value that JSON can represent')
    await expect(queue.add(1, { delay: '401d' })).rejects.toThrow('the maximum is 34560000000 ms')
    await expect(queue.add(1, { delay: Number.NaN })).rejects.toThrow(TypeError)
    await expect(queue.add(1, { priority: 1 } as object)).rejects.toThrow('add has no option priority')
    expect(() => new Queue('a:b')).toThrow("the queue's name")
    expect(() => new Queue('a', { attempts: 0 })).toThrow('attempts is 0')
    expect(() => queue.work(() => {}, { concurrency: 0 })).toThrow('concurrency is 0')
    void queue.add('last')
    await queue.close()
    expect(await broker.records(name)).toHaveLength(1)
    await expect(queue.add(1)).rejects.toMatchObject({ code: 'CLOSED' })
  })
})

describe('setup', () => {
  test("stores the given options, and keeps the operator's other settings", async () => {
    const name = uniqueName()
    const group = { type: 'group', name } as const
    const operators = { 'share.auto.offset.reset': 'latest', 'share.retry.backoff.ms': '7' }
    await configure(broker.bootstrap, group, { ...operators, 'share.delivery.count.limit': '9' })
    await open({ attempts: 3, deadLetter: true }, name).queue.ready()
    expect(await ownConfigs(broker.bootstrap, group)).toEqual({
      ...operators,
      'share.delivery.count.limit': '3',
      'errors.deadletterqueue.topic.name': `dlq.${name}`,
      'errors.deadletterqueue.copy.record.enable': 'true'
    })
  })

  test('creates no dead-letter topic with a name that the broker rejects', async () => {
    const { queue } = open({ deadLetter: 'failed' })
    await expect(queue.ready()).rejects.toThrow('must begin with "dlq."')
    await expect(broker.records('failed')).rejects.toThrow('failed')
  })

  test('reports an unreachable broker in the terms of its options', async () => {
    const { queue } = openQueue({ bootstrap: `127.0.0.1:${await freePort()}` })
    const failure = { code: 'CONNECTION_FAILED', message: expect.stringContaining('the bootstrap option') }
    await expect(queue.add(1)).rejects.toMatchObject(failure)
    await expect(queue.work(() => {}).closed).rejects.toMatchObject(failure)
  })
})

describe('delays and backoff', () => {
  test('a job with the longest delay outlasts retention, and runs only when it is due', async () => {
    const { queue } = open<string>()
    const ran: string[] = []
    queue.work(job => ran.push(job.data))
    await queue.add('delayed', { delay: '7d' })
    await broker.advanceTime('6d 23h')
    await queue.add('at once')
    await expect.poll(() => ran).toEqual(['at once'])
    await broker.advanceTime('2h')
    await expect.poll(() => ran).toEqual(['at once', 'delayed'])
  })

  test('a failed job waits for its backoff', async () => {
    const { queue } = open<string>({ backoff: '1h' })
    const ran: string[] = []
    const handler = ({ data, attempt }: Job<string>): void => {
      ran.push(`${data} ${attempt}`)
      if (data === 'flaky' && attempt === 1) throw new Error('not now')
    }
    queue.work(handler)
    await queue.add('flaky')
    await queue.add('second')
    await expect.poll(() => ran).toEqual(['flaky 1', 'second 1'])
    await broker.advanceTime('20m')
    await queue.add('third')
    await expect.poll(() => ran).toEqual(['flaky 1', 'second 1', 'third 1'])
    await broker.advanceTime('41m')
    await expect.poll(() => ran.at(-1)).toBe('flaky 2')
  })

  test('a delayed job is not added if it would run early, or be deleted first', async () => {
    const disabled = open()
    await configure(broker.bootstrap, { type: 'group', name: disabled.name }, { 'share.delay.enable': 'false' })
    const results = await Promise.allSettled([disabled.queue.add('late', { delay: 1000 }), disabled.queue.add('now')])
    expect(results).toMatchObject([{ reason: { code: 'DELAYS_DISABLED' } }, { value: { offset: 0 } }])
    const { queue, name } = open()
    await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, cluster =>
      createTopic(cluster, { name, configs: [{ name: 'retention.ms', value: '86400000' }] })
    )
    await expect(queue.add(1, { delay: '2d' })).rejects.toMatchObject({ code: 'RETENTION_TOO_SHORT' })
    expect(await broker.records(name)).toEqual([])
  })
})

describe('a worker', () => {
  test('retries a failed job, and dead-letters exhausted, rejected and undecodable ones', async () => {
    const { queue, errors, name } = open<{ kind: string }>({ attempts: 2, deadLetter: true })
    await Promise.all(['fails', 'invalid', 'flaky'].map(kind => queue.add({ kind })))
    await broker.produce(name, 'not JSON')
    const [failed, completed]: [string[], string[]] = [[], []]
    const handler = ({ data: { kind }, attempt }: Job<{ kind: string }>): void => {
      if (kind === 'invalid') throw new RejectError(kind)
      if (kind === 'fails' || attempt === 1) throw new Error(kind)
    }
    queue.work(handler, {
      onCompleted: job => completed.push(`${job.data.kind} ${job.attempt}`),
      onFailed: (job, error) => failed.push(`${(error as Error).message} ${job.attempt}`)
    })
    const letters = await broker.waitForRecords(`dlq.${name}`, { count: 3, timeoutMs: 60_000, as: 'string' })
    expect(new Set(letters.map(({ value }) => value))).toEqual(
      new Set(['{"kind":"fails"}', '{"kind":"invalid"}', 'not JSON'])
    )
    await expect.poll(() => completed).toEqual(['flaky 2'])
    expect(failed.toSorted()).toEqual(['fails 1', 'fails 2', 'flaky 1', 'invalid 1'])
    expect(errors).toMatchObject([{ code: 'UNDECODABLE', message: expect.stringContaining('job 0:3') }])
  })

  test("reports a handler's and a callback's error, and continues", async () => {
    const { queue, errors } = open()
    const handler = (job: Job): unknown => job.attempt > 1 || Promise.reject(new Error('from the handler'))
    queue.work(handler, { onCompleted: () => Promise.reject(new Error('from the callback')) })
    await queue.add(1)
    await expect
      .poll(() => errors)
      .toMatchObject([{ code: 'JOB_FAILED', cause: { message: 'from the handler' } }, { message: 'from the callback' }])
  })

  test('renews the lock of a long job', async () => {
    const { queue, name } = open({ lockDuration: '1s' })
    const finish = Promise.withResolvers<void>()
    queue.work(() => finish.promise)
    await queue.add(1)
    const renewals = async (): Promise<number> =>
      (await broker.requests({ api: 'ShareAcknowledge', topic: name })).length
    await expect.poll(renewals).toBeGreaterThanOrEqual(2)
    finish.resolve()
  })

  test('aborts the signal when a disconnect releases the lock', async () => {
    const { queue, errors } = open()
    const attempts: number[] = []
    const handler = async ({ attempt, signal }: Job): Promise<void> => {
      attempts.push(attempt)
      if (attempt > 1) return
      await broker.faults.disconnect({ api: 'ShareFetch', count: 1 })
      await untilAborted(signal)
    }
    const reasons: unknown[] = []
    queue.work(handler, { concurrency: 2, onFailed: (_, error) => reasons.push(error) })
    await queue.add(1)
    await expect.poll(() => attempts).toEqual([1, 2])
    expect(reasons).toEqual([expect.any(LockLostError)])
    expect(errors).toEqual(reasons)
  })

  test('finishes its running jobs when it is closed, and takes no others', async () => {
    const { queue, errors } = open<number>()
    await Promise.all(range(3).map(n => queue.add(n)))
    const finish = Promise.withResolvers<void>()
    const [started, completed]: [number[], number[]] = [[], []]
    const handler = (job: Job<number>): Promise<void> => {
      started.push(job.data)
      return finish.promise
    }
    const worker = queue.work(handler, { concurrency: 2, onCompleted: job => completed.push(job.data) })
    await expect.poll(() => started).toEqual([0, 1])
    const closing = worker.close()
    finish.resolve()
    await Promise.all([closing, worker.closed])
    expect(completed).toEqual([0, 1])
    expect(await new Promise(resolve => queue.work(resolve))).toMatchObject({ data: 2, attempt: 1 })
    expect(errors).toEqual([])
  })

  test('aborts the signal at the shutdown deadline, and releases the job without using an attempt', async () => {
    const { queue, errors } = open({ attempts: 1 })
    await queue.add(1)
    const started = Promise.withResolvers<AbortSignal>()
    const worker = queue.work(({ signal }) => {
      started.resolve(signal)
      return untilAborted(signal)
    })
    const signal = await started.promise
    await worker.close({ timeout: 1 })
    expect(signal.reason).toMatchObject({ code: 'CLOSED' })
    expect(errors).toEqual([])
    expect(await new Promise(resolve => queue.work(resolve))).toMatchObject({ attempt: 1 })
  })

  test('stops with a fatal error if its group is a consumer group', async () => {
    const { queue, name } = open()
    await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async cluster => {
      await createTopic(cluster, { name })
      await commitOffsets(cluster, name, [{ topic: name, partition: 0, offset: 0 }])
    })
    await expect(queue.work(() => {}).ready()).rejects.toThrow('use another group id')
  })
})
