// Tests that transactional records are labeled, or omitted for read_committed, on a real broker.
import { beginTransaction, startBroker, type TestBroker } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import type { Line, RedriveLine } from '../../src/records/record-json.ts'

let broker: TestBroker

/** At offset 0 and 5 a plain record; an aborted one, a committed one, and one whose transaction is open. */
beforeAll(async () => {
  broker = await startBroker({ memory: true, topics: ['orders', 'copies'] })
  const producer = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  const plain = (value: string): Promise<unknown> => producer.send({ topic: 'orders', messages: [{ value }] })
  const begin = (transactionalId: string) =>
    beginTransaction(broker.bootstrap, { transactionalId, topic: 'orders', partitions: [0] })
  await plain('first')
  await (await begin('aborts')).end(false)
  await eventually(async () => expect(await endOffset()).toBe(3), 60_000)
  await (await begin('commits')).end(true)
  await eventually(async () => expect(await endOffset()).toBe(5), 60_000)
  await plain('second')
  await begin('stays open')
  await plain('behind it')
  await producer.disconnect()
})

afterAll(() => broker.stop())

/** Markers are written shortly after EndTxn returns. */
async function endOffset(): Promise<number | undefined> {
  const response = await fetch(`${broker.adminUrl}/console/api/topic?name=orders`)
  const { logs } = (await response.json()) as { logs: readonly { log: { end: number } }[] }
  return logs[0]?.log.end
}

async function shown(query: string): Promise<readonly string[]> {
  const text = await (await fetch(`${broker.adminUrl}/console/api/records?topic=orders&${query}`)).text()
  const lines = text
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as Line)
  return lines.flatMap(line => {
    if ('problem' in line) return [line.problem]
    return line.records.map(({ offset, fate, value }) => `${offset} ${fate === 'marker' ? value?.text : fate}`)
  })
}

const ALL = ['0 null', '1 aborted', '3 null', '5 null', '6 open', '7 null']
const MARKERS = ['2 A transaction was aborted', '4 A transaction was committed']

test.each([
  ['', ALL],
  ['&show=markers', [...ALL, ...MARKERS].toSorted()],
  ['&show=committed', ['0 null', '3 null', '5 null']],
  ['&show=committed&find=second', ['5 null']]
])('from both ends%s', async (query, wanted) => {
  expect(await shown(`from=oldest${query}`)).toEqual(wanted)
  expect((await shown(`from=newest${query}`)).toSorted()).toEqual(wanted)
})

test('only committed records are redriven', async () => {
  const response = await fetch(`${broker.adminUrl}/console/api/redrive?topic=orders&to=copies&dry=1`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: '{}'
  })
  const last = (await response.text()).trim().split('\n').at(-1) ?? ''
  expect(JSON.parse(last) as RedriveLine).toMatchObject({ sent: 3, isAll: true })
})
