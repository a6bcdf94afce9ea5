// `streambus redrive` and the console's route share an implementation, and see each other's writes.
import { randomBytes } from 'node:crypto'
import { readPartition, withClient } from '@streambus/client'
import { deleteRecordsApi, produceApi } from '@streambus/protocol'
import {
  type DeadLetterOrigin,
  deadLetterHeaders,
  RecordBatchBuilder,
  type RecordInput
} from '@streambus/protocol/records'
import { beginTransaction, createTopics, startBroker, type TestBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

type Input = Partial<RecordInput>

let broker: TestBroker
let jobs: string
let dlq: string
let testCount = 0

beforeAll(async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'admin.acl.required': true,
    'admin.tokens': TOKEN
  }
  broker = await startBroker({ memory: true, config: { ...config, 'allow.everyone.if.no.acl.found': true } })
}, 60_000)
afterAll(() => broker.stop())
beforeEach(async () => {
  jobs = `jobs${++testCount}`
  dlq = `dlq.${jobs}`
  await createTopics(broker.bootstrap, { [jobs]: { partitions: 2 }, [dlq]: {} })
})

const TOKEN = 'a-token-of-sixteen-letters'
const cli = (...args: string[]) => run(['-b', broker.bootstrap, ...args])
const client = <T>(use: (cluster: ClusterClient) => Promise<T>): Promise<T> =>
  withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, use)
const header = (key: string, value: string) => ({ key, value: Buffer.from(value) })
const job = (value: string, headers: Input['headers'] = []): Input => ({
  key: Buffer.from('k'),
  value: Buffer.from(value),
  headers
})

function letter(offset: number, copy: Input = {}, origin: Partial<DeadLetterOrigin> = {}): Input {
  const defaults = { topic: jobs, partition: 1, group: 'a', deliveryCount: 5, message: null, topicId: null, hops: 0 }
  return { ...copy, headers: [...(copy.headers ?? []), ...deadLetterHeaders({ ...defaults, offset, ...origin })] }
}

function produce(name: string, index: number, inputs: readonly Input[]): Promise<void> {
  const builder = new RecordBatchBuilder()
  for (const input of inputs) builder.append({ timestamp: Date.now(), ...input })
  const topicData = [{ name, partitionData: [{ index, records: builder.build({ codec: 'gzip' }) }] }]
  return client(async cluster => {
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await (await cluster.any()).send(produceApi, request, { version: 9 })
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
  })
}

/** The records of partition 1 of the source topic, with their headers. */
async function stored(offset: number): Promise<string[]> {
  const records = await client(cluster => readPartition(cluster, { topic: jobs, partition: 1, offset }))
  return records.map(({ value, headers }) =>
    [value, ...headers.map(each => `${each.key}=${String(each.value)}`)].join(' ')
  )
}

const sent = (value: string, offset: number | string): string => `${value} streambus.redriven.from=${jobs}-1@${offset}`

interface Row {
  readonly outcome: string
  readonly count: number
  readonly reason: string | null
}

const summary = (letters: readonly Row[]): string[] =>
  letters.map(({ count, outcome, reason }) => [count, outcome, reason ?? ''].join(' ').trim()).toSorted()

async function viaCli(...args: string[]): Promise<string[]> {
  const { stdout, stderr } = await cli('redrive', dlq, '--yes', '--json', ...args)
  expect(stdout.length, stderr).toBeGreaterThan(0)
  return summary((JSON.parse(stdout.toString()) as { letters: Row[] }).letters)
}

async function lastLine(query: string, body = {}): Promise<{ letters: Row[]; ends: unknown; message?: string }> {
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${TOKEN}` }
  const init = { method: 'POST', headers, body: JSON.stringify(body) }
  const response = await fetch(`${broker.adminUrl}/console/api/dead-letters?topic=${dlq}&${query}`, init)
  return JSON.parse((await response.text()).trim().split('\n').at(-1) ?? '') as never
}

async function viaConsole(...args: string[]): Promise<string[]> {
  const query = `dry=${args.includes('--dry-run') ? 1 : 0}&unverified=${args.includes('--include-unverified') ? 1 : 0}`
  return summary((await lastLine(query)).letters)
}

describe.each([
  ['the CLI', viaCli, viaConsole],
  ['the console', viaConsole, viaCli]
])('%s', (_, redrive, other) => {
  test('sends copied and rebuilt jobs to their partition in order, once', async () => {
    const extras = [
      header('trace', 't'),
      header('streambus.delay.ms', '9'),
      header('streambus.added.ms', '9'),
      header('__dlq.errors.exception.message', 'no'),
      header('streambus.redriven.from', 'x-0@0')
    ]
    await produce(jobs, 1, [job('a', extras), job('b', extras), job('c')])
    const letters = [letter(1), letter(0, job('a', extras)), letter(1, {}, { group: 'b' }), letter(2), letter(2)]
    await produce(dlq, 0, letters)
    expect(await redrive('--dry-run')).toEqual(['2 redriven', '3 sent'])
    expect(await stored(3)).toEqual([])
    expect(await redrive()).toEqual(['2 redriven', '3 sent'])
    expect([await redrive(), await other()]).toEqual([['5 redriven'], ['5 redriven']])
    await produce(dlq, 0, [letter(5)])
    expect(await redrive()).toEqual(['1 sent', '5 redriven'])
    expect(await stored(3)).toEqual([sent('a trace=t', 0), sent('b trace=t', 1), sent('c', 2), sent('c', 5)])
  })

  test('reports a deleted job, and sends an unverified copy only on request', async () => {
    await produce(jobs, 1, [job('a'), job('b')])
    await produce(dlq, 0, [letter(0), letter(1, job('b'))])
    const topics = [{ name: jobs, partitions: [{ partitionIndex: 1, offset: 2 }] }]
    await client(cluster => cluster.sendToAny(deleteRecordsApi, { topics, timeoutMs: 30_000 }))
    const gone = expect.stringMatching(/^1 gone The letter has no copy/)
    expect(await redrive()).toEqual([gone, expect.stringMatching(/^1 unverified/)])
    expect(await redrive('--include-unverified')).toEqual([gone, '1 sent'])
    expect(await redrive('--include-unverified')).toEqual([gone, '1 redriven'])
    expect(await stored(2)).toEqual([sent('b', 1)])
  })

  test('does not take the records of a recreated topic for the jobs of the old one', async () => {
    await produce(jobs, 1, [job('new'), job('newer')])
    await produce(dlq, 0, [letter(0, {}, { topicId: 'old' }), letter(1, job('b'), { topicId: 'old' }), letter(1)])
    const gone = expect.stringMatching(/^1 gone .*recreated/)
    expect(await redrive('--include-unverified')).toEqual([gone, '2 sent'])
    expect(await redrive('--include-unverified')).toEqual([gone, '2 redriven'])
    expect(await stored(2)).toEqual([sent('b', '1/old'), sent('newer', 1)])
  })

  test('sees its jobs behind an open transaction, and rebuilds no uncommitted record', async () => {
    await produce(jobs, 1, [job('a')])
    await beginTransaction(broker.bootstrap, { transactionalId: jobs, topic: jobs, partitions: [1] })
    await produce(dlq, 0, [letter(0), letter(1)])
    const gone = expect.stringMatching(/^1 gone/)
    expect(await redrive()).toEqual([gone, '1 sent'])
    expect(await redrive()).toEqual([gone, '1 redriven'])
    await cli('txn', 'abort', jobs, '--yes')
    expect(await redrive()).toEqual([gone, '1 redriven'])
  })

  test('compresses a job that fits only so, and continues after one that does not fit', async () => {
    await produce(jobs, 1, [{ value: Buffer.alloc(5_000) }, { value: randomBytes(5_000) }, job('c')])
    await produce(dlq, 0, [letter(0), letter(1), letter(2)])
    expect((await cli('topic', 'alter', jobs, '--config', 'max.message.bytes=1000')).exitCode).toBe(0)
    expect(await redrive()).toEqual([expect.stringMatching(/^1 failed .*MESSAGE_TOO_LARGE/), '2 sent'])
    expect(await stored(3)).toEqual([sent('\0'.repeat(5_000), 0), sent('c', 2)])
  })

  test("applies the caller's ACLs to the topics that letters name, and continues with the others", async () => {
    const [unwritable, unreadable] = [`${jobs}-w`, `${jobs}-r`]
    await createTopics(broker.bootstrap, [unwritable, unreadable])
    for (const [topic, operation] of [
      [unwritable, 'write'],
      [unreadable, 'read']
    ] as const) {
      await produce(topic, 0, [job('secret')])
      await cli('acl', 'add', '*', 'all', '--topic', topic)
      await cli('acl', 'add', '*', operation, '--topic', topic, '--deny')
    }
    await produce(jobs, 1, [job('a')])
    const named = [unwritable, unreadable, 'missing', dlq, '\u001b[2J'].map(topic =>
      letter(0, {}, { topic, partition: 0 })
    )
    await produce(dlq, 0, [...named, letter(0, {}, { partition: 2 }), job('stray'), letter(0)])
    const rows = await redrive()
    const failures = [
      /write.*-w|-w.*write/,
      /read.*-r|-r.*read/,
      /missing does not exist/,
      /only the partitions 0 to 1/
    ]
    for (const pattern of failures)
      expect(rows.filter(row => row.startsWith('1 failed'))).toContainEqual(expect.stringMatching(pattern))
    expect(rows.slice(4)).toEqual(['1 sent', expect.stringMatching(/^3 invalid/)])
    await cli('acl', 'add', '*', 'read', '--topic', dlq, '--deny')
    expect(await cli('redrive', dlq, '--yes')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/AUTHORIZATION_FAILED/)
    })
    expect((await lastLine('dry=0')).message).toMatch(/ACLs do not allow/)
  })
})

test('letters are selected by group, source topic, offset and time', async () => {
  await produce(
    jobs,
    1,
    ['a', 'b', 'c', 'd'].map(value => job(value))
  )
  const hourAgo = Date.now() - 3_600_000
  await produce(dlq, 0, [{ ...letter(0), timestamp: hourAgo }, letter(1, {}, { group: 'b' }), letter(2), letter(3)])
  const count = (...args: string[]) => viaCli('--dry-run', ...args)
  expect(await count('--group', 'a')).toEqual(['3 sent'])
  expect(await count('--topic', 'other')).toEqual([])
  expect(await count('--since', '30m')).toEqual(['3 sent'])
  expect(await count('--until', '30m')).toEqual(['1 sent'])
  expect(await count('-p', '0', '--offset', '1-2')).toEqual(['2 sent'])
  for (const offset of ['2-1', 'x']) expect((await cli('redrive', dlq, '-p', '0', '--offset', offset)).exitCode).toBe(2)
  expect(await viaCli('-p', '0', '--offset', '2')).toEqual(['1 sent'])
  expect(await viaCli()).toEqual(['1 redriven', '3 sent'])
  expect(await stored(4)).toEqual([sent('c', 2), sent('a', 0), sent('b', 1), sent('d', 3)])
})

test('the CLI previews and prompts, and fails if a letter cannot be redriven', async () => {
  await produce(jobs, 1, [job('a')])
  await produce(dlq, 0, [letter(0)])
  const prompted = (input: string) =>
    run(['-b', broker.bootstrap, 'redrive', dlq], { terminal: { rows: 24, columns: 120 }, stdin: Buffer.from(input) })
  expect((await cli('redrive', dlq)).exitCode).toBe(2)
  expect(await prompted('n\n')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/1 +to be sent.*\nsend 1 job\?/)
  })
  expect(await stored(1)).toEqual([])
  expect((await prompted('y\n')).exitCode).toBe(0)
  expect(await stored(1)).toEqual([sent('a', 0)])
  await produce(dlq, 0, [letter(9)])
  expect((await cli('redrive', dlq, '--yes')).exitCode).toBe(1)
})

test('a redrive sends no letter that its preview has not seen', async () => {
  await produce(jobs, 1, [job('a'), job('b')])
  await produce(dlq, 0, [letter(0)])
  const { ends } = await lastLine('dry=1')
  await produce(dlq, 0, [letter(1)])
  expect(summary((await lastLine('dry=0', { ends })).letters)).toEqual(['1 sent'])
})

test('redrive says when no dead letter matches', async () => {
  await produce(dlq, 0, [letter(0, job('a'))])
  for (const filter of [
    ['--partition', '0', '--offset', '999'],
    ['--group', 'typo']
  ]) {
    const { stderr } = await cli('redrive', dlq, ...filter, '--yes')
    expect(stderr).toContain(`no dead letter in ${dlq} matches`)
  }
  expect((await cli('redrive', dlq, '--dry-run')).stderr).not.toContain('no dead letter')
})
