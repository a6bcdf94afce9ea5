import { nodeClock } from '@streambus/base/node'
import { SchemaLogError, type StoredRecord, WriterFenced } from '@streambus/schema-registry/log'
import { expect, onTestFinished, test } from 'vitest'
import { RegistryWorker } from '../../src/schemas/worker-host.ts'

test('the registry thread writes through the broker, decides again when fenced, and reports to the probe', async () => {
  const records: StoredRecord[] = []
  const failures: Error[] = [new WriterFenced()]
  const events: string[] = []
  const note = (event: string) => (): void => void events.push(event)
  const worker = new RegistryWorker(
    {
      incarnation: 'a',
      get endOffset() {
        return records.length
      },
      page: from => ({
        incarnation: 'a',
        endOffset: records.length,
        nextOffset: records.length,
        records: records.slice(from)
      }),
      async settle() {},
      async append(batch) {
        const failure = failures.shift()
        if (failure !== undefined) throw failure
        for (const record of batch) records.push({ ...record, offset: records.length, timestampMs: 0 })
      }
    },
    {
      schemaRegistered: note('registered'),
      bug: note('bug'),
      compatibilityChecked() {},
      schemaLookedUp() {},
      answered() {},
      damaged() {},
      conflict() {},
      uncounted() {}
    },
    nodeClock
  )
  onTestFinished(() => worker.stop())
  const register = async (type: string): Promise<unknown> => {
    const request = {
      method: 'POST',
      path: `/subjects/${type}/versions`,
      query: new URLSearchParams(),
      accept: undefined
    }
    return JSON.parse((await worker.handle({ ...request, body: JSON.stringify({ schema: `"${type}"` }) })).text)
  }
  expect(await Promise.all([register('int'), register('long')])).toMatchObject([{ id: 1 }, { id: 2 }])
  failures.push(new SchemaLogError('too many bytes', true))
  expect(await register('string')).toMatchObject({ error_code: 42209 })
  const pending = register('bytes')
  worker.stop()
  expect(await pending).toMatchObject({ error_code: 503 })
  expect(events).toEqual(['registered', 'registered'])
})
