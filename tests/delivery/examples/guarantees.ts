// Checks what the examples' comments promise: partitioning, delivery errors, commits, shutdown and failover.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, createTopic, describeGroups } from '@streambus/client'
import { beginTransaction, SpawnedBroker, startCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../../tools/wait.ts'
import { runOk } from '../../clients/compat/run.ts'
import type { Program } from '../../support/program.ts'
import { fails, programsOf, recordsOf, type Stage, stop, untilReceived, whileRunning } from './stage.ts'

const ENDLESS = { COUNT: '1000000' }
/** Longer than the five seconds between the automatic commits of every client. */
const AUTO_COMMIT_MS = 7_000
/** Otherwise Node would buffer its output, and the handler would return although the pipe is full. */
const BLOCKING_STDOUT = { NODE_OPTIONS: '--import=data:text/javascript,process.stdout._handle.setBlocking(true)' }
/** Where the Java client puts the examples' keys in a topic of seven partitions. */
const JAVA_PLACEMENTS = [
  'key=ada partition=0',
  'key=alan partition=5',
  'key=barbara partition=5',
  'key=edsger partition=2',
  'key=grace partition=4'
]

type Brokers = Pick<SpawnedBroker, 'bootstrap' | 'records' | 'kill'>

/** Runs `body` with a client of the brokers, and then kills them. */
async function withClient<T extends Brokers>(
  { cleanup }: Stage,
  brokers: T,
  body: (brokers: T, client: ClusterClient) => Promise<void>
): Promise<void> {
  const client = createClient({ bootstrap: brokers.bootstrap, clientId: 'examples' })
  const close = cleanup.add('brokers', () => client.destroy().then(() => brokers.kill()))
  await body(brokers, client)
  await close()
}

async function withBroker(
  stage: Stage,
  body: (broker: SpawnedBroker, client: ClusterClient) => Promise<void>
): Promise<void> {
  await withClient(
    stage,
    await SpawnedBroker.start({ dataDir: fs.mkdtempSync(path.join(stage.directory, 'data-')) }),
    body
  )
}

/** The topic's committed records, in the format of `recordsOf`, sorted. */
async function storedIn(brokers: Brokers, topic: string): Promise<string[]> {
  const records = await brokers.records(topic, { as: 'string', isolation: 'read_committed' })
  return records
    .map(
      ({ partition, offset, key, value }) =>
        `partition=${partition} offset=${offset} key=${String(key)} value=${String(value)}`
    )
    .sort()
}

async function membersOf(client: ClusterClient, group: string): Promise<number> {
  const [result] = await describeGroups(client, [group])
  return result?.group?.members.length ?? assert.fail(`cannot describe the group ${group}`)
}

/** Waits until each program has printed `count` more records. */
function untilMore(programs: readonly Program[], count: number): Promise<void> {
  const targets = programs.map(program => recordsOf(program).length + count)
  const isDone = (): boolean => programs.every((program, at) => recordsOf(program).length >= (targets[at] ?? 0))
  return whileRunning(programs, `each program prints ${count} more records`, isDone)
}

/** Every consumer reads every producer's records and no aborted one, and all producers agree on a key's partition. */
export function acrossLanguages(stage: Stage): Promise<void> {
  return withBroker(stage, async (broker, client) => {
    // With a power of two, the Node client's default partitioner would agree with Java's too.
    await createTopic(client, { name: 'greetings', partitions: 7, replicationFactor: 1 })
    const aborted = { transactionalId: 'aborted', topic: 'greetings', partitions: [0, 1, 2, 3, 4, 5, 6] }
    await (await beginTransaction(broker.bootstrap, aborted)).end(false)
    const all = stage.examples.map(example => programsOf(stage, example, { BOOTSTRAP: broker.bootstrap }))
    const producers = all.map(({ producer }) => producer())
    await Promise.all(producers.map(producer => producer.completed()))
    const sent = recordsOf(...producers).sort()
    assert.deepEqual(await storedIn(broker, 'greetings'), sent)
    const placements = new Set(sent.map(record => record.replace(/^(\S+) \S+ (\S+) .*/, '$2 $1')))
    assert.deepEqual([...placements].sort(), JAVA_PLACEMENTS)
    for (const { consumer } of all) {
      const receiver = consumer()
      await untilReceived([receiver], sent)
      await stop(receiver)
      assert.deepEqual(recordsOf(receiver).sort(), sent)
    }
  })
}

/** Consumers of all languages join one group in mid-stream, and leave it one by one. */
export function mixedGroup(stage: Stage): Promise<void> {
  return withBroker(stage, async (broker, client) => {
    await createTopic(client, { name: 'greetings', partitions: 7, replicationFactor: 1 })
    const variables = { BOOTSTRAP: broker.bootstrap, GROUP_ID: 'mixed' }
    const all = stage.examples.map(example => programsOf(stage, example, variables))
    const sender = all[0]?.producer(ENDLESS) ?? assert.fail('no example is installed')
    const members: Program[] = []
    for (const { consumer } of [...all, ...all.slice(0, 1)]) {
      members.push(consumer())
      await eventually(async () => assert.equal(await membersOf(client, 'mixed'), members.length), 60_000)
    }
    for (const member of members.slice(0, -1)) {
      await untilMore([sender], 10)
      await untilReceived(
        members.filter(({ isRunning }) => isRunning),
        recordsOf(sender).slice(-5)
      )
      await stop(member)
    }
    await stop(sender)
    const last = members.slice(-1)
    await whileRunning(last, 'the group has every record', () => {
      return new Set(recordsOf(...members)).size >= recordsOf(sender).length
    })
    await Promise.all(last.map(member => stop(member)))
    assert.deepEqual([...new Set(recordsOf(...members))].sort(), recordsOf(sender).sort())
  })
}

/** After a signal in mid-stream, the group is empty, and the next consumer neither misses nor repeats a record. */
export function shutdown(stage: Stage): Promise<void> {
  return withBroker(stage, async (broker, client) => {
    for (const example of stage.examples) {
      for (const signal of ['SIGINT', 'SIGTERM'] as const) {
        const name = `${example.language}-${signal}`
        await createTopic(client, { name, partitions: 3, replicationFactor: 1 })
        const variables = { BOOTSTRAP: broker.bootstrap, TOPIC: name, GROUP_ID: name }
        const { producer, consumer } = programsOf(stage, example, variables)
        const sender = producer(ENDLESS)
        // A backlog, so that the signal can arrive while fetched records are waiting.
        await untilMore([sender], 20)
        const first = consumer()
        await untilMore([first], 1)
        await stop(first, signal)
        assert.equal(await membersOf(client, name), 0, `${name} has not left its group`)
        await untilMore([sender], 3)
        await stop(sender, signal)
        const sent = recordsOf(sender).sort()
        assert.deepEqual(await storedIn(broker, name), sent)
        const second = consumer()
        await whileRunning([second], `${name} has every record`, () => recordsOf(first, second).length >= sent.length)
        await stop(second, signal)
        assert.deepEqual(recordsOf(first, second).sort(), sent)
      }
    }
  })
}

/** A producer waits for its unacknowledged records after a signal. The broker is paused, so that there are some. */
export function flush(stage: Stage): Promise<void> {
  return withBroker(stage, async broker => {
    for (const example of stage.examples) {
      const TOPIC = example.language
      const sender = programsOf(stage, example, { BOOTSTRAP: broker.bootstrap, TOPIC }).producer(ENDLESS)
      await untilMore([sender], 3)
      broker.pause()
      await sleep(1_000)
      const acknowledged = recordsOf(sender).length
      sender.signal('SIGINT')
      await sleep(1_000)
      broker.resume()
      await sender.completed()
      assert.ok(recordsOf(sender).length > acknowledged, `the ${TOPIC} producer has dropped its queued records`)
      assert.deepEqual(await storedIn(broker, TOPIC), recordsOf(sender).sort())
    }
  })
}

/** A consumer that hangs in its handler has not committed that record. It hangs because its output pipe is full. */
export function commitAfterProcessing(stage: Stage): Promise<void> {
  return withBroker(stage, async broker => {
    await broker.produce('greetings', [{ key: 'ada', value: 'x'.repeat(500_000) }])
    for (const example of stage.examples) {
      const fifo = path.join(stage.directory, `${example.language}.fifo`)
      await runOk('mkfifo', [fifo])
      const variables = { BOOTSTRAP: broker.bootstrap, GROUP_ID: example.language, FIFO: fifo }
      const receiver = programsOf(stage, example, variables, 'exec >"$FIFO"').consumer(BLOCKING_STDOUT)
      await using pipe = await fs.promises.open(fifo)
      const { buffer } = await pipe.read(Buffer.alloc('received'.length))
      assert.equal(buffer.toString(), 'received', receiver.output)
      await sleep(AUTO_COMMIT_MS)
      receiver.checkRunning()
      await receiver.kill()
      const committed = (await broker.committedOffsets(example.language))['greetings']?.[0] ?? 0
      assert.equal(committed, 0, `the ${example.language} consumer has committed an unprocessed record`)
    }
  })
}

/** A producer reports a record that the broker rejects, and one that it cannot deliver because the broker is gone. */
export function deliveryErrors(stage: Stage): Promise<void> {
  return withBroker(stage, async (broker, client) => {
    await createTopic(client, {
      name: 'tiny',
      partitions: 1,
      replicationFactor: 1,
      configs: [{ name: 'max.message.bytes', value: '20' }]
    })
    const all = stage.examples.map(example => programsOf(stage, example, { BOOTSTRAP: broker.bootstrap }))
    for (const { producer } of all) await fails(producer({ TOPIC: 'tiny' }), /delivery failed/, 60_000)
    const senders = all.map(({ producer }) => producer(ENDLESS))
    await untilMore(senders, 3)
    await broker.kill()
    for (const sender of senders) {
      await assert.rejects(sender.completed(90_000), /has exited with 1;/)
      assert.match(sender.output, /delivery failed/)
    }
  })
}

/** All examples keep running while one of five brokers is killed, and no record is lost or stored twice. */
export async function failover(stage: Stage): Promise<void> {
  const dataDir = fs.mkdtempSync(path.join(stage.directory, 'data-'))
  await withClient(stage, await startCluster(5, { dataDir }), async (cluster, client) => {
    // Every broker leads several partitions, which fail over to different brokers.
    await createTopic(client, { name: 'greetings', partitions: 15, replicationFactor: 3 })
    const all = stage.examples.map(example => programsOf(stage, example, { BOOTSTRAP: cluster.bootstrap }))
    const senders = all.map(({ producer }) => producer(ENDLESS))
    const receivers = all.map(({ consumer }) => consumer())
    await untilMore([...senders, ...receivers], 20)
    const partition = Number(/\d+/.exec(recordsOf(...senders).at(-1) ?? '')?.[0])
    await (await cluster.leaderOf('greetings', partition)).kill()
    await untilMore(senders, 100)
    await Promise.all(senders.map(sender => stop(sender)))
    const sent = recordsOf(...senders).sort()
    assert.deepEqual(await storedIn(cluster, 'greetings'), sent)
    for (const receiver of receivers) await untilReceived([receiver], sent)
    await Promise.all(receivers.map(receiver => stop(receiver)))
    for (const { language } of stage.examples) {
      await cluster.waitForLag(`greetings-${language}`, { topics: ['greetings'] })
      assert.equal(await membersOf(client, `greetings-${language}`), 0, `${language} has not left its group`)
    }
  })
}
