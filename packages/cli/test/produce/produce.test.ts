import { createHash, randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { readRecords } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import { afterEach, describe, expect, it } from 'vitest'
import { run } from '../fake-io.ts'
import { FakeKafka, type ProduceOutcome } from '../fake-kafka.ts'

let kafka: FakeKafka
afterEach(() => kafka.stop())

function values(): string[] {
  return kafka.log.flatMap(batch => readRecords(batch)).map(record => record.value?.toString() ?? '')
}

const LINES = Array.from({ length: 2000 }, (_, index) => `line ${index}`)
const TEXT = Buffer.from(LINES.map(line => `${line}\n`).join(''))
// Small batches, so that many are in flight when things go wrong.
const SMALL = ['--batch-bytes', '1024']

describe('with acks=all', () => {
  const scripts: Record<string, ProduceOutcome[]> = {
    'nothing goes wrong': [],
    'a request is lost': ['take', 'take', 'drop'],
    'an answer is lost': ['take', 'lose', 'take', 'lose'],
    'the leader moves': ['take', 'refuse', 'take', 'take', 'refuse', 'refuse'],
    'everything at once': ['drop', 'lose', 'refuse', 'take', 'lose', 'drop', 'refuse']
  }
  it.each(Object.entries(scripts))('every line arrives once and in order when %s', async (_, fates) => {
    kafka = await FakeKafka.start(fates)
    const { exitCode, stdout } = await run(['produce', 't', '--json', ...SMALL, '-b', kafka.bootstrap], { stdin: TEXT })
    expect(exitCode).toBe(0)
    expect(values()).toEqual(LINES)
    expect(JSON.parse(stdout.toString()).records).toBe(LINES.length)
  })
})

describe('a broker that rejects writes', () => {
  const FULL: ProduceOutcome[] = Array.from({ length: 2000 }, () => 'full')
  const linesOf = (stderr: string): string[] => stderr.trimEnd().split('\n')

  it('is reported once, and the command succeeds when it recovers', async () => {
    kafka = await FakeKafka.start(FULL.slice(0, 3))
    const { exitCode, stderr } = await run(['produce', 't', '-b', kafka.bootstrap], { stdin: TEXT })
    expect(exitCode).toBe(0)
    expect(values()).toEqual(LINES)
    const [first = '', last, ...others] = linesOf(stderr)
    expect(first).toMatch(/^streambus: the broker rejects writes: .*\(KAFKA_STORAGE_ERROR\); retrying$/)
    expect([last, others]).toEqual([expect.stringContaining('sent to t: 2,000 records'), []])
  })

  it('is not reported if the first retry succeeds', async () => {
    kafka = await FakeKafka.start(['refuse'])
    const { stderr } = await run(['produce', 't', '-b', kafka.bootstrap], { stdin: TEXT })
    expect(linesOf(stderr)).toEqual([expect.stringContaining('sent to t')])
  })

  it('fails the command after --timeout, with the unacknowledged count', async () => {
    kafka = await FakeKafka.start(['take', ...FULL])
    const given = ['--timeout', '300', ...SMALL, '-b', kafka.bootstrap]
    const { exitCode, stderr } = await run(['produce', 't', ...given], { stdin: TEXT })
    // Without the option the producer would retry for two minutes, at least once a second.
    expect(kafka.produceRequestCount).toBeLessThan(60)
    expect(exitCode).toBe(1)
    const unsent = (2000 - values().length).toLocaleString('en')
    expect(linesOf(stderr).at(-1)).toMatch(
      new RegExp(`KAFKA_STORAGE_ERROR\\); ${unsent} of 2,000 records were not acknowledged$`)
    )
  })

  it.each([
    ['refuses', FULL, 'the broker rejects writes'],
    ['is unreachable', Array.from({ length: 2000 }, (): ProduceOutcome => 'drop'), 'the broker is unreachable']
  ])('when it %s, an interrupt exits at once with the unacknowledged count', async (_, fates, what) => {
    kafka = await FakeKafka.start(fates)
    const { exitCode, stderr } = await run(['produce', 't', '-b', kafka.bootstrap], {
      stdin: TEXT,
      onInterrupt: (interrupt, _printed, hasWarned) => void expect.poll(hasWarned).toBe(true).then(interrupt)
    })
    expect(exitCode).toBe(130)
    expect(linesOf(stderr)).toEqual([
      expect.stringContaining(what),
      'streambus: interrupted: 2,000 of 2,000 records were not acknowledged'
    ])
  })

  it('does not delay an interrupt by not responding', async () => {
    kafka = await FakeKafka.start(['silence'])
    const clock = new ManualClock()
    const ended = run(['produce', 't', '--json', '-b', kafka.bootstrap], {
      stdin: TEXT,
      clock,
      onInterrupt: interrupt => void setTimeout(interrupt, 200)
    })
    // Covers the interrupt's timeout and, before it, the time that records wait to be sent.
    const ticking = setInterval(() => clock.advance(100), 5)
    const { exitCode, stderr } = await ended.finally(() => clearInterval(ticking))
    expect(exitCode).toBe(130)
    expect(JSON.parse(stderr)).toMatchObject({ error: { code: 'INTERRUPTED', exitCode: 130 } })
  })
})

describe('the consumed output', () => {
  it.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'])('is byte for byte what was sent, with %s', async codec => {
    kafka = await FakeKafka.start()
    const file = Buffer.concat([randomBytes(300_000), Buffer.from('\n')])
    await run(['produce', 't', '-z', codec, '--batch-bytes', '20000', '-b', kafka.bootstrap], { stdin: file })
    const { stdout, exitCode } = await run(['consume', 't', '-b', kafka.bootstrap])
    expect(exitCode).toBe(0)
    expect(sha256(stdout)).toBe(sha256(file))
  })

  it('has the requested keys, headers and offsets', async () => {
    kafka = await FakeKafka.start()
    const sent = ['produce', 't', '-K', ':', '-H', 'a=b', '-b', kafka.bootstrap]
    await run(sent, { stdin: Buffer.from('k1:v1\nk2:v2\n') })
    const read = ['consume', 't', '-b', kafka.bootstrap, '--keys', '--headers']
    expect((await run(read)).stdout.toString()).toBe('a=b\tk1\tv1\na=b\tk2\tv2\n')
    expect((await run([...read, '-o', '-1'])).stdout.toString()).toBe('a=b\tk2\tv2\n')
    expect((await run([...read, '-n', '1'])).stdout.toString()).toBe('a=b\tk1\tv1\n')
    expect((await run([...read, '-o', '1', '--print-offsets'])).stdout.toString()).toMatch(
      /^0\t1\t\d{4}-.*Z\ta=b\tk2\tv2\n$/
    )
  })

  it('is one JSON object per line, with base64 for binary data', async () => {
    kafka = await FakeKafka.start()
    await run(['produce', 't', '-b', kafka.bootstrap], { stdin: Buffer.from([0xff, 0x0a, 0x61, 0x0a]) })
    const { stdout } = await run(['consume', 't', '--json', '-b', kafka.bootstrap])
    const records = stdout
      .toString()
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))
    expect(records).toMatchObject([
      { topic: 't', partition: 0, offset: 0, key: null, valueBase64: '/w==', headers: [] },
      { offset: 1, value: 'a' }
    ])
  })
})

it('sends a whole file as one record with --raw', async () => {
  kafka = await FakeKafka.start()
  const path = import.meta.filename
  await run(['produce', 't', '--raw', '-f', path, '-k', 'self', '-b', kafka.bootstrap])
  expect(values()).toEqual([readFileSync(path, 'utf8')])
})

it('sends with acks=0 without waiting for responses', async () => {
  kafka = await FakeKafka.start()
  const { exitCode } = await run(['produce', 't', '--acks', '0', ...SMALL, '-b', kafka.bootstrap], { stdin: TEXT })
  expect(exitCode).toBe(0)
  // The broker reads what the client has handed to the kernel before it closed.
  await expect.poll(() => values().length).toBe(LINES.length)
})

it('reports a missing topic or partition, and an out-of-range offset', async () => {
  kafka = await FakeKafka.start()
  const at = ['-b', kafka.bootstrap]
  expect(await run(['consume', 'nope', ...at])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('does not exist')
  })
  expect(await run(['consume', 't', '-p', '3', ...at])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('0 … 0')
  })
  expect(await run(['consume', 't', '-o', '5', ...at])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('outside')
  })
})

function sha256(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}
