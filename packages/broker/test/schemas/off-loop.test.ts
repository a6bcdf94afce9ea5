// What the broker passes to a worker thread instead of running it on the event loop.
import type { NewRecord, StoredRecord } from '@streambus/schema-registry/log'
import { ManualClock } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import type { AnywhereLog } from '../../src/schemas/anywhere-log.ts'
import { SchemaApi, type SchemaProbe } from '../../src/schemas/schema-api.ts'
import type { SchemaTopic } from '../../src/schemas/topic-log.ts'
import { RegistryWorker } from '../../src/schemas/worker-host.ts'

const probe = new Proxy({}, { get: () => () => {} }) as SchemaProbe

/** With these versions of `t-value`, as on a broker that does not lead `_schemas`: the thread cannot read the topic. */
async function start(schemaType: string, ...schemas: unknown[]): Promise<{ api: SchemaApi; worker: RegistryWorker }> {
  const records: StoredRecord[] = []
  const topic = {
    incarnation: 'a',
    isFresh: true,
    get endOffset() {
      return records.length
    },
    async look() {},
    async read(fromOffset: number, onRecord: (record: StoredRecord) => void) {
      for (const record of records.slice(fromOffset)) onRecord(record)
      return records.length
    },
    async append(batch: readonly NewRecord[]) {
      for (const record of batch) records.push({ ...record, offset: records.length, timestampMs: 0 })
    }
  } as unknown as AnywhereLog
  const options = { topic, probe, monotonicMs: () => 0, clusterId: () => '', version: '', notReady: () => null }
  const request = {
    method: 'POST',
    path: '/subjects/t-value/versions',
    query: new URLSearchParams(),
    accept: undefined
  }
  for (const schema of schemas) {
    await new SchemaApi(options).handle({
      ...request,
      body: JSON.stringify({ schemaType, schema: JSON.stringify(schema) })
    })
  }
  const worker = new RegistryWorker({} as SchemaTopic, probe, new ManualClock())
  onTestFinished(() => worker.stop())
  return { api: new SchemaApi({ ...options, worker }), worker }
}

test('the console compares versions in the thread, and a lost thread does not make them compatible', async () => {
  const { api, worker } = await start('AVRO', 'int', 'long')
  const catalogue = await api.catalogue()
  const [backward, forward] = [
    { reader: 2, writer: 1 },
    { reader: 1, writer: 2 }
  ]
  expect(await catalogue?.compare('t-value', backward)).toEqual([])
  expect(await catalogue?.compare('t-value', forward)).toEqual([
    '/: the old schema has int where the new schema has long'
  ])
  const interrupted = catalogue?.compare('t-value', backward)
  worker.stop()
  expect(await interrupted).toEqual([expect.stringContaining('could not be compared')])
})
