// What the broker passes to a worker thread instead of running it on the event loop.
import type { Clock } from '@streambus/base'
import { nodeClock } from '@streambus/base/node'
import { Errors } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { NewRecord, StoredRecord } from '@streambus/schema-registry/log'
import { ManualClock } from '@streambus/testkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BatchChecks } from '../../../src/http/schema-registry/batch-checks.ts'
import { SchemaApi, type SchemaReporter } from '../../../src/http/schema-registry/schema-api.ts'
import type { SchemaTopic } from '../../../src/http/schema-registry/topic-log.ts'
import type { SchemasTopicReader } from '../../../src/http/schema-registry/topic-reader.ts'
import { RegistryWorker } from '../../../src/http/schema-registry/worker-host.ts'

const reporter = new Proxy({}, { get: () => () => {} }) as SchemaReporter

/** Starts with these versions of `t-value`. As on a non-leader of `_schemas`, the worker cannot read the topic. */
async function start(schemaType: string, ...schemas: unknown[]): Promise<{ api: SchemaApi; worker: RegistryWorker }> {
  const records: StoredRecord[] = []
  const topic = {
    incarnation: 'a',
    isFresh: true,
    get endOffset() {
      return records.length
    },
    async refresh() {},
    async read(fromOffset: number, onRecord: (record: StoredRecord) => void) {
      for (const record of records.slice(fromOffset)) onRecord(record)
      return records.length
    },
    async append(batch: readonly NewRecord[]) {
      for (const record of batch) records.push({ ...record, offset: records.length, timestampMs: 0 })
    }
  } as unknown as SchemasTopicReader
  const options = { topic, reporter, monotonicMs: () => 0, clusterId: () => '', version: '', notReady: () => null }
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
  const worker = new RegistryWorker({} as SchemaTopic, reporter, new ManualClock())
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
    '/: long (new schema) cannot be read as int (old schema)'
  ])
  const interrupted = catalogue?.compare('t-value', backward)
  worker.stop()
  expect(await interrupted).toEqual([expect.stringContaining('could not be compared')])
})

const RULES = { key: 'none', value: 'payload' } as const

function batchOf(...values: readonly unknown[]): Buffer {
  const builder = new RecordBatchBuilder()
  for (const json of values) {
    builder.append({ key: null, value: Buffer.from(`\0\0\0\0\x01${JSON.stringify(json)}`), headers: [], timestamp: 0 })
  }
  return builder.build()
}

async function checksOf(schema: object, clock: Clock): Promise<{ checks: BatchChecks; worker: RegistryWorker }> {
  const { api, worker } = await start('JSON', schema)
  await api.recordCheck()
  const checks = new BatchChecks({
    clock,
    check: () => api.recordCheck(),
    checkNow: () => api.recordCheckNow(),
    isLatest: () => true,
    worker,
    reporter: { batchChecked() {} }
  })
  return { checks, worker }
}

test.each<[string, object, unknown, unknown]>([
  [
    'many steps',
    { items: { allOf: Array(18).fill({ minimum: 1 }) } },
    Array(6000).fill(1),
    [...Array(6000).fill(1), 0]
  ],
  ['a costly pattern', { pattern: '^(x{900}|a*)$' }, 'a'.repeat(5000), `${'a'.repeat(5000)}b`],
  ['many bytes', { type: 'string' }, 'a'.repeat(70_000), ['a'.repeat(70_000)]]
])('a record with %s is validated in the thread', async (_name, schema, valid, invalid) => {
  const { checks, worker } = await checksOf(schema, nodeClock)
  const run = vi.spyOn(worker, 'run')
  expect(checks.checkNow('t', RULES, batchOf(valid))).toBe(false)
  await checks.checkLater('t', RULES, batchOf(valid))
  await expect(checks.checkLater('t', RULES, batchOf(valid, invalid))).rejects.toThrow(
    /^1 of .*record 1: value: .*must/
  )
  expect(run).toHaveBeenCalledTimes(3)
  run.mockRejectedValue(new Error('the thread has ended'))
  await expect(checks.checkLater('t', RULES, batchOf(valid))).rejects.toMatchObject({
    error: Errors.KAFKA_STORAGE_ERROR
  })
})

test('a small batch that is slow to validate is validated in time slices', async () => {
  const clock = new ManualClock()
  const { checks } = await checksOf({ type: 'number' }, clock)
  const batch = batchOf(...Array(100).fill(1))
  expect(checks.checkNow('t', RULES, batch)).toBe(true)
  let nowMs = 0
  vi.spyOn(clock, 'monotonicMs').mockImplementation(() => nowMs++)
  expect(checks.checkNow('t', RULES, batch)).toBe(false)
})
