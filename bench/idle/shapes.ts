// What an idle broker holds: nothing, many topics and groups, or many clients.
import { apiVersionsApi, encodeRequestFrame, produceApi } from '@streambus/protocol'
import { buildBatch } from '../batch.ts'
import { fill } from '../scrape/fill.ts'
import { createTopic } from '../topics.ts'
import { type Address, Caller } from '../wire-socket.ts'

const PARTITIONS = 10

/** Fills a new broker. `scale` is 1 for the full size. Returns the connections that stay open. */
type Shape = (address: Address, scale: number) => Promise<Caller[]>

export const SHAPES: Readonly<Record<string, Shape>> = {
  empty: () => Promise.resolve([]),
  topics: async (address, scale) => {
    await fill(address, { topics: 500 * scale, partitions: PARTITIONS, groups: 500 * scale })
    return []
  },
  clients: (address, scale) => connectClients(address, 1_000 * scale)
}

/** Each client has its own id and connection, names its software, and writes one record. */
async function connectClients(address: Address, count: number): Promise<Caller[]> {
  await createTopic(address, 'clients', PARTITIONS)
  const records = buildBatch({ recordBytes: 100, recordCount: 1 }, 1)
  const software = { clientSoftwareName: 'bench', clientSoftwareVersion: '1.0' }
  const callers: Caller[] = []
  for (let i = 0; i < count; i++) {
    const caller = await Caller.connect(address)
    const header = { correlationId: 0, clientId: `client-${i}` }
    const topicData = [{ name: 'clients', partitionData: [{ index: i % PARTITIONS, records }] }]
    const body = { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData }
    callers.push(caller)
    await caller.call(encodeRequestFrame({ ...header, api: apiVersionsApi, version: 3, body: software }))
    await caller.call(encodeRequestFrame({ ...header, api: produceApi, version: 9, body }))
  }
  return callers
}
