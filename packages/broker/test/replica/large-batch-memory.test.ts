// A broker process must return the memory in which it decompressed large batches.
import fs from 'node:fs'
import { createTopic, listOffsets, Producer, withClient } from '@streambus/client'
import { SpawnedBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

const MIB = 1024 * 1024
const VALUE_BYTES = 120 * MIB

/** Memory that is not backed by a file, such as Node's executable. */
function anonymousBytes(pid: number): number {
  return 1024 * Number(/RssAnon:\s+(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

test.skipIf(process.platform !== 'linux').for(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
  'after %s batches are validated and searched, a broker keeps less than the size of one',
  { timeout: 120_000 },
  async codec => {
    const broker = await SpawnedBroker.start({ config: { 'message.max.bytes': 8 * MIB } })
    onTestFinished(() => broker.stop())
    const before = anonymousBytes(broker.pid)
    await withClient({ clientId: 'test', bootstrap: broker.bootstrap }, async cluster => {
      await createTopic(cluster, { name: 't', partitions: 1, replicationFactor: 1 })
      const producer = await Producer.open(cluster, { topic: 't', codec })
      for (let i = 0; i < 2; i++) producer.append(null, Buffer.alloc(VALUE_BYTES))
      await producer.flush()
      expect(await listOffsets(cluster, 't', { partitions: [0], timestampMs: 1 })).toEqual(new Map([[0, 0]]))
    })
    await expect.poll(() => anonymousBytes(broker.pid) - before, { timeout: 5000 }).toBeLessThan(VALUE_BYTES)
  }
)
