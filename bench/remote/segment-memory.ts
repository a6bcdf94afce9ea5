// Prints the bytes that N remote segments add to a broker in this process. Needs --expose-gc.
// The segments are committed to the metadata log as an upload commits them, but have no objects.
import { createTopic, withClient } from '@streambus/client'
import { startBroker } from '@streambus/testkit'
import { parseBootstrap } from '@streambus/wire-client'

const PARTITIONS = 100
const SEGMENT_RECORDS = 32_768

const [, , url = '', count = ''] = process.argv
const started = await startBroker({ config: { 'remote.storage.url': url, 'log.retention.ms': '-1' } })
const configs = [{ name: 'remote.storage.enable', value: 'true' }]
await withClient({ bootstrap: parseBootstrap(started.bootstrap), clientId: 'bench' }, client =>
  createTopic(client, { name: 'tiered', partitions: PARTITIONS, configs })
)
const controller = started.broker.parts?.controller
const topicId = controller?.image.topicByName('tiered')?.id
if (controller === undefined || topicId === undefined) throw new Error('the topic was not created')

const before = usedBytes()
for (let sequence = 0; sequence < Number(count) / PARTITIONS; sequence++) {
  const records = Array.from({ length: PARTITIONS }, (_, index) => {
    const endOffset = (sequence + 1) * SEGMENT_RECORDS
    const sizes = { sizeBytes: 2 ** 25, indexBytes: 1_500 }
    const segment = { baseOffset: endOffset - SEGMENT_RECORDS, endOffset, sequence, nonce: 2 ** 30 + index, ...sizes }
    const bounds = { startOffset: 0, endOffset, sequence: sequence + 1, leaderEpoch: 0 }
    const added = [{ ...segment, maxTimestampMs: Date.now(), lastEpoch: 0 }]
    return { type: 'remote-log', topicId, index, ...bounds, added } as const
  })
  await controller.execute(
    'change_remote_logs',
    () => ({ records, respond: () => undefined }),
    ({ errorMessage }) => {
      throw new Error(errorMessage)
    }
  )
}
const added = usedBytes() - before
const held = [...controller.image.remote.all()].reduce((sum, { log }) => sum + log.segments.length, 0)
await started.stop()
if (held !== Number(count)) throw new Error(`the broker has ${held} segments`)
console.log(added)

function usedBytes(): number {
  globalThis.gc?.()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}
