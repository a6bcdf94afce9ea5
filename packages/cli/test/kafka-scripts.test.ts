import fs from 'node:fs'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { KAFKA_SCRIPTS, runKafkaScript } from '../src/kafka-scripts.ts'
import { run } from './fake-io.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker()
})
afterAll(() => broker.stop())

async function script(line: string): Promise<readonly [exitCode: number, output: string]> {
  const args = line.replace('BROKER', broker.bootstrap).split(' ')
  const { exitCode, stdout, stderr } = await run(args, {
    program: ([name = '', ...rest], io) => runKafkaScript(name, rest, io)
  })
  return [exitCode, stdout.toString() + stderr]
}

test('kafka-topics creates, lists and describes topics', async () => {
  const create = 'kafka-topics --bootstrap-server BROKER --create --topic a --partitions 2 --config retention.ms=60000'
  expect((await script(create))[0]).toBe(0)
  expect((await script(create))[0]).toBe(1)
  expect((await script(`${create} --if-not-exists`))[0]).toBe(0)
  const topics = 'kafka-topics.sh --bootstrap-server=PLAINTEXT://BROKER'
  expect(await script(`${topics} --list --exclude-internal`)).toEqual([0, 'a\n'])
  expect(await script(`${topics} --describe --topic a`)).toEqual([0, expect.stringContaining('PartitionCount: 2')])
  expect(await script(`${topics} --describe --topic b`)).toEqual([1, 'topic b does not exist\n'])
})

test("kafka-topics takes -1 for the broker's default", async () => {
  const create = 'kafka-topics --bootstrap-server BROKER --create --topic c --partitions -1 --replication-factor -1'
  expect(await script(create)).toEqual([0, expect.stringContaining('1 partition')])
})

test('cub kafka-ready succeeds only if the cluster has enough brokers', async () => {
  expect(await script('cub kafka-ready -b BROKER 1 0')).toEqual([0, ''])
  expect(await script('cub kafka-ready -b BROKER 2 0')).toEqual([1, 'the cluster has 1 of 2 brokers\n'])
})

test('nc -z succeeds on an open port', async () => {
  expect(await script(`nc -zv -w 5 ${broker.bootstrap.replace(':', ' ')}`)).toEqual([0, ''])
})

test.each([
  'kafka-topics --delete --topic a',
  'kafka-topics',
  'cub zk-ready z 1',
  'nc -l 1',
  'kafka-cluster unregister'
])('%s fails with a pointer to the command line', async line =>
  expect(await script(line)).toEqual([2, expect.stringContaining('streambus --help')])
)

test('the image has a link for each program', () => {
  const dockerfile = fs.readFileSync(new URL('../../../docker/Dockerfile', import.meta.url), 'utf8')
  for (const name of Object.keys(KAFKA_SCRIPTS)) expect(dockerfile).toMatch(new RegExp(` ${name}[ ;]`))
})
