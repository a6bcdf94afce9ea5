// Scenes of the dashboard test: two more brokers join, crash and restart, take over partitions, and elect a leader.
import { setTimeout as sleep } from 'node:timers/promises'
import { beginTransaction, freePort, type SpawnedBroker } from '@streambus/testkit'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { configureTopic } from '../configure.ts'
import type { Scene } from '../scene.ts'
import { repeatUntilCounted, type Stage, startAnother } from '../stage.ts'

const TOPIC = 'copied'
const MOVED_TOPIC = 'moved'
const MOVED_BYTES_PER_SECOND = 100_000
const REPLICAS = 3
const PAUSE_MS = 50
const FEW_SCRAPES_MS = 4_000
/** A leader that is unresponsive for more than 1.5 s is replaced. */
const LEADER_PAUSE_MS = 4_000
const UNREPLICATED_RECORDS = 16
const RECORD_BYTES = 500_000
/** Together these settings exceed 1 MiB, the size at which the metadata log is snapshotted. */
const LONG_SETTINGS = 40
const SETTING_ITEMS = 8_000

/** The brokers that have joined each stage's broker. */
const peers = new WeakMap<Stage, readonly SpawnedBroker[]>()

async function runThreeBrokers(stage: Stage): Promise<void> {
  const others = await Promise.all([2, 3].map(nodeId => join(stage, nodeId)))
  peers.set(stage, others)
  await createTopics(stage)
  let isOver = false
  const writing = write(stage, () => isOver)
  try {
    await sleep(FEW_SCRAPES_MS)
    await movePartition(stage)
    for (const [round, broker] of [...others, ...others].entries()) {
      // The scraped broker follows this partition, so its fetch fails when the leader is killed.
      await createPartition(stage, `followed-${round}`, [2 + others.indexOf(broker), 1])
      await sleep(FEW_SCRAPES_MS)
      const place = { transactionalId: 'delayed', topic: `${TOPIC}-strictly`, partitions: [0] }
      const transaction = await beginTransaction(stage.broker.bootstrap, place)
      await broker.kill()
      // Writing the commit marker fails while the ISR is below the minimum.
      const ended = transaction.end(true).catch(() => {})
      await writeMuchMetadata(stage)
      await sleep(FEW_SCRAPES_MS)
      await broker.start()
      await ended
    }
    await sleep(FEW_SCRAPES_MS)
  } finally {
    isOver = true
    await writing
  }
}

async function join(stage: Stage, nodeId: number): Promise<SpawnedBroker> {
  return startAnother(stage, `broker-${nodeId}`, {
    'node.id': String(nodeId),
    'broker.rack': `rack-${nodeId}`,
    'cluster.listener': `127.0.0.1:${await freePort()}`,
    'cluster.join': stage.clusterPlace
  })
}

/** The reassignment is throttled, so that a scrape sees it in progress. */
async function movePartition({ kafka, broker }: Stage): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  // A fetch returns a whole batch, so only many batches are throttled.
  for (let count = 0; count < 10; count++)
    await producer.send({ topic: MOVED_TOPIC, messages: [{ value: Buffer.alloc(MOVED_BYTES_PER_SECOND / 2) }] })
  await producer.disconnect()
  // Without --watch, the second reassignment would cancel the first.
  const flags = ['--throttle', String(MOVED_BYTES_PER_SECOND), '--watch', '--yes']
  // The partition leaves the scraped broker, and returns to it.
  for (const brokers of ['2,3', '1'])
    await mustRun(broker.bootstrap, ['cluster', 'reassign', MOVED_TOPIC, '--brokers', brokers, ...flags])
}

/** Writes so much metadata that a broker which is down needs a snapshot to catch up. */
async function writeMuchMetadata(stage: Stage): Promise<void> {
  for (let count = 0; count < LONG_SETTINGS; count++) {
    const value = Array.from({ length: SETTING_ITEMS }, () => `0:${count % 2}`).join(',')
    await configureTopic(stage, TOPIC, { 'leader.replication.throttled.replicas': value })
  }
}

/** The controller pauses until the others have replaced it, and then truncates the records that only it has. */
async function replaceLeader(stage: Stage, topic: string): Promise<void> {
  const { broker, kafka } = stage
  const others = peers.get(stage) ?? []
  await createPartition(stage, topic, [1, 2, 3])
  const producer = kafka.producer()
  const send = (acks: number) => producer.send({ topic, acks, messages: [{ value: Buffer.alloc(RECORD_BYTES) }] })
  await producer.connect()
  await send(-1)
  for (const other of others) other.pause()
  // The leader pushes records to the paused followers until their socket buffers are full.
  for (let count = 0; count < UNREPLICATED_RECORDS; count++) await send(1)
  await producer.disconnect()
  broker.pause()
  for (const other of others) other.resume()
  await sleep(LEADER_PAUSE_MS)
  broker.resume()
  await sleep(FEW_SCRAPES_MS)
}

/** The `-strictly` topic falls below `min.insync.replicas` whenever a broker is down. */
async function createTopics({ kafka }: Stage): Promise<void> {
  const admin = kafka.admin()
  await admin.connect()
  const configEntries = [{ name: 'min.insync.replicas', value: String(REPLICAS) }]
  await admin.createTopics({
    topics: [
      { topic: TOPIC, numPartitions: 6, replicationFactor: REPLICAS },
      { topic: MOVED_TOPIC, replicaAssignment: [{ partition: 0, replicas: [1] }] },
      { topic: `${TOPIC}-strictly`, numPartitions: 1, replicationFactor: REPLICAS, configEntries }
    ]
  })
  await admin.disconnect()
}

async function createPartition({ kafka }: Stage, topic: string, replicas: number[]): Promise<void> {
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, replicaAssignment: [{ partition: 0, replicas }] }] })
  await admin.disconnect()
}

async function write({ kafka }: Stage, isOver: () => boolean): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  while (!isOver()) {
    // The partition's leader may be down.
    await producer.send({ topic: TOPIC, acks: -1, messages: [{ value: 'a record of three brokers' }] }).catch(() => {})
    await sleep(PAUSE_MS)
  }
  await producer.disconnect()
}

/** Runs last, because it pauses the broker and would block the other scenes. */
export const replacedLeaderScene: Scene = {
  name: 'a leader that is replaced',
  run: stage =>
    repeatUntilCounted(stage, 'streambus_log_truncations_total', attempt => replaceLeader(stage, `diverged-${attempt}`))
}

export const clusterScenes: readonly Scene[] = [{ name: 'brokers that join, end and come back', run: runThreeBrokers }]
