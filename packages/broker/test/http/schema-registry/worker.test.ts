import { nodeClock } from '@streambus/base/node'
import { SchemaLogError, type StoredRecord, WriterFenced } from '@streambus/schema-registry/log'
import { ManualClock } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import type { SchemaReporter } from '../../../src/http/schema-registry/schema-api.ts'
import { RegistryWorker } from '../../../src/http/schema-registry/worker-host.ts'

test('the registry thread writes through the broker, decides again when fenced, and reports to the reporter', async () => {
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
      responded() {},
      corruptRecord() {},
      conflict() {},
      countFailed() {}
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

test.each([
  ['keeps a thread whose reads advance', 1, 200],
  ['replaces a thread whose reads do not advance', 0, 503]
])('the watchdog %s', async (_name, step, status) => {
  const clock = new ManualClock()
  const position = { incarnation: 'a', endOffset: 5 }
  const page = (from: number): typeof position & { nextOffset: number; records: [] } => {
    clock.advance(20_000)
    return { ...position, nextOffset: from + step, records: [] }
  }
  const reporter = { bug() {} } as unknown as SchemaReporter
  const worker = new RegistryWorker({ ...position, page, async settle() {}, async append() {} }, reporter, clock)
  onTestFinished(() => worker.stop())
  const request = { method: 'GET', path: '/subjects', query: new URLSearchParams(), accept: undefined, body: '' }
  expect((await worker.handle(request)).status).toBe(status)
  expect(clock.timerCount).toBe(0)
})
