// Topic names that would share a directory with another topic, or with a file of the broker.
import type { Disk } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { MemoryDisk, startBroker, type TestBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

/** Paths that differ only by `fold` are one file. Listings show the folded names. */
function folding(disk: MemoryDisk, fold: (path: string) => string): Disk {
  return new Proxy(disk, {
    get(target, name: keyof MemoryDisk) {
      const method = target[name] as (...args: unknown[]) => unknown
      if (method === undefined) return undefined
      return (...args: unknown[]) =>
        method.apply(
          target,
          args.map(arg => (typeof arg === 'string' ? fold(arg) : arg))
        )
    }
  })
}

async function started(disk: Disk): Promise<TestBroker> {
  const broker = await startBroker({ disk })
  onTestFinished(() => broker.kill())
  return broker
}

/** Creates the topics and returns their error codes. */
async function create({ broker }: TestBroker, ...names: string[]): Promise<number[]> {
  const topics = names.map(name => ({
    name,
    partitionCount: 1,
    replicationFactor: 1,
    assignments: null,
    configs: new Map()
  }))
  const results = (await broker.parts?.controller.createTopics(topics, { validateOnly: false })) ?? []
  return results.map(result => ('errorCode' in result ? result.errorCode : 0))
}

const INVALID = Errors.INVALID_TOPIC_EXCEPTION.code

test('names that differ in case are two topics on a case-sensitive file system', async () => {
  expect(await create(await started(new MemoryDisk()), 'orders', 'Orders', '.Journal')).toEqual([0, 0, 0])
})

test('the journal files and the internal topics keep their names', async () => {
  const names = ['.journal', '__consumer.offsets', '_.transaction_state']
  expect(await create(await started(new MemoryDisk()), ...names)).toEqual(names.map(() => INVALID))
})

test('on a case-insensitive file system, the second spelling of a name is rejected', async () => {
  const broker = await started(folding(new MemoryDisk(), path => path.toLowerCase()))
  expect(await create(broker, 'orders', 'ORDERS')).toEqual([0, INVALID])
  const names = ['Orders', '.Journal', '__Cluster_Metadata', '__Consumer_Offsets']
  expect(await create(broker, ...names)).toEqual(names.map(() => INVALID))
})

test('if the controller cannot know, the second topic is offline and the first keeps its directory', async () => {
  const memory = new MemoryDisk()
  const disk = folding(memory, path => path.replace('/Orders-', '/orders-'))
  const first = await started(disk)
  await create(first, 'orders')
  await create(first, 'Orders')
  await first.stop()
  const { controller, partitions } = (await started(disk)).broker.parts ?? expect.fail('it runs')
  const directories = () => memory.list('/data').filter(({ name }) => /^orders/i.test(name))
  expect([...partitions.offline()]).toEqual([{ topic: 'Orders', index: 0 }])
  expect(directories()).toEqual([{ name: 'orders-0', isDirectory: true }])
  await controller.deleteTopic(controller.image.topicByName('orders')?.id ?? '')
  partitions.retryOffline()
  expect([...partitions.offline()]).toEqual([])
})
