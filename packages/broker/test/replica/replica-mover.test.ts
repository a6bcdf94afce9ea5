import { createClient, deleteTopic, Producer, readPartition } from '@streambus/client'
import { alterReplicaLogDirsApi, describeLogDirsApi, errorByCode } from '@streambus/protocol'
import { crashChoices, MemoryDisk, startBroker, TraceReplay } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

const RATE = 'replica.alter.log.dirs.io.max.bytes.per.second'
const RESERVE = 'log.dir.free.refuse.bytes'
const VALUES = Array.from({ length: 3 }, (_, i) => String(i).repeat(600))

/** A broker with log directories /a, which has the metadata, /b and /c. A new one has `VALUES` in t-0, in /a. */
async function open(disk: MemoryDisk, config: Record<string, string | number> = {}) {
  const isNew = !disk.exists('/a')
  const broker = await startBroker({
    disk,
    topics: isNew ? { t: { config: { 'segment.bytes': 1024 } } } : [],
    config: { 'log.dirs': '/a,/b,/c', 'admin.listener': 'none', ...config }
  })
  const client = createClient({ bootstrap: broker.bootstrap, clientId: 'test' })
  const close = async () => {
    await client.close()
    await broker.kill()
  }
  onTestFinished(close)
  const produce = async (value: string) => {
    const producer = await Producer.open(client, { topic: 't' })
    producer.append(null, Buffer.from(value))
    await producer.flush()
  }
  // The checkpoint that follows startup must not consume a fault that a test arms for a move.
  if (isNew) await soon(() => disk.exists('/c/recovery-point-offset-checkpoint')).toBe(true)
  for (const value of isNew ? VALUES : []) await produce(value)
  return {
    broker,
    client,
    close,
    produce,
    values: async () =>
      (await readPartition(client, { topic: 't', partition: 0, offset: 0 })).map(r => String(r.value)),
    async move(path: string, name = 't', partition = 0) {
      const dirs = [{ path, topics: [{ name, partitions: [partition] }] }]
      const { results } = await client.sendToAny(alterReplicaLogDirsApi, { dirs })
      return errorByCode(results[0]!.partitions[0]!.errorCode).name
    },
    /** The log directories that hold t-0, for example ['/a', '/b future']. */
    places: async () => {
      const { results } = await client.sendToAny(describeLogDirsApi, { topics: [{ topic: 't', partitions: [0] }] })
      return results.flatMap(({ logDir, topics }) =>
        topics.flatMap(({ partitions }) => partitions.map(({ isFutureKey }) => logDir + (isFutureKey ? ' future' : '')))
      )
    }
  }
}

/** The directories of t-0, without the topic id. */
function directoriesOf(disk: MemoryDisk): string[] {
  const paths = ['/a', '/b', '/c'].flatMap(home => disk.list(home).map(({ name }) => `${home}/${name}`))
  return paths.filter(path => path.includes('/t-0')).map(path => path.replace(/\.[^.]{22}-/, ' '))
}

const soon = <T>(read: () => T) => expect.poll(read, { interval: 1 })

test('a replica moves there and back, and leaves nothing behind', async () => {
  const disk = new MemoryDisk()
  const { move, places, produce, values } = await open(disk)
  for (const path of ['/b', '/a']) {
    expect(await move(`${path}/`)).toBe('NONE')
    await soon(() => directoriesOf(disk)).toEqual([`${path}/t-0`])
    expect(await places()).toEqual([path])
    await produce(path)
  }
  expect(await values()).toEqual([...VALUES, '/b', '/a'])
})

test('unknown directories and partitions are rejected', async () => {
  const { move } = await open(new MemoryDisk())
  expect(await move('/d')).toBe('LOG_DIR_NOT_FOUND')
  expect(await move('/b', 'other')).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(await move('/b', 't', 1)).toBe('UNKNOWN_TOPIC_OR_PARTITION')
})

test('a throttled move is listed, can be redirected and cancelled, and resumes after a power loss', async () => {
  const disk = new MemoryDisk()
  const first = await open(disk, { [RATE]: 1 })
  await first.move('/b')
  expect(await first.places()).toEqual(['/a', '/b future'])
  await first.move('/a')
  expect(directoriesOf(disk)).toEqual(['/a/t-0'])
  await first.move('/b')
  await first.move('/c')
  expect(await first.places()).toEqual(['/a', '/c future'])
  await first.close()
  disk.crash()
  const second = await open(disk)
  await soon(() => directoriesOf(disk)).toEqual(['/c/t-0'])
  expect(await second.values()).toEqual(VALUES)
})

test('deleting the topic deletes an unfinished copy', async () => {
  const disk = new MemoryDisk()
  const { client, move } = await open(disk, { [RATE]: 100 })
  await move('/b')
  await deleteTopic(client, 't')
  await soon(() => directoriesOf(disk)).toEqual([])
})

test.each([
  ['write', '-future/00000000000000000000.log'],
  ['write', '-future/partition.metadata'],
  ['write', '/b/recovery-point'],
  ['rename', '-future'],
  ['open', '/b/t-0/']
] as const)('after a failed %s of %s the replica continues where it was', async (operation, path) => {
  const disk = new MemoryDisk()
  const { broker, close, move, produce, places } = await open(disk)
  disk.failNext(operation, { code: 'EIO', path })
  await move('/b')
  await soon(() => directoriesOf(disk)).toEqual(['/a/t-0'])
  await produce('later')
  expect({ places: await places(), fatal: broker.fatal }).toEqual({ places: ['/a'], fatal: null })
  await close()
  disk.crash()
  expect(await (await open(disk)).values()).toEqual([...VALUES, 'later'])
})

test('a replica leaves a disk on which nothing can be written', async () => {
  const disk = new MemoryDisk()
  const { move, produce, values } = await open(disk)
  await move('/b')
  await soon(() => directoriesOf(disk)).toEqual(['/b/t-0'])
  await produce('x')
  disk.failAlways('write', { code: 'ENOSPC', path: '/b/' })
  await move('/c')
  await soon(() => directoriesOf(disk)).toEqual(['/c/t-0'])
  expect(await values()).toEqual([...VALUES, 'x'])
})

function limitTarget(disk: MemoryDisk, availableBytes: () => number): void {
  const space = disk.space.bind(disk)
  disk.space = path => (path === '/b' ? { ...space(path), availableBytes: availableBytes() } : space(path))
}

test('a queued move does not start on a target that has too little space by then', async () => {
  const disk = new MemoryDisk()
  const { move } = await open(disk, { [RESERVE]: 0 })
  // The request finds enough space.
  limitTarget(disk, () => (directoriesOf(disk).includes('/b/t-0 future') ? 100 : 2 ** 40))
  expect(await move('/b')).toBe('NONE')
  await soon(() => directoriesOf(disk)).toEqual(['/a/t-0'])
})

test('the files of an interrupted copy count as free space when it is resumed', async () => {
  const disk = new MemoryDisk()
  const first = await open(disk, { [RATE]: 10_000 })
  // The move cannot complete before the broker is killed.
  const resume = disk.stallSyncs('-future/00000000000000000000.log')
  await first.move('/b')
  const future = `/b/${disk.list('/b').find(({ name }) => name.endsWith('-future'))!.name}`
  await soon(() => disk.sizeOf(`${future}/00000000000000000000.log`)).toBeGreaterThan(600)
  const { sizeBytes } = first.broker.broker.parts!.partitions.find('t', 0)!.log
  await first.close()
  resume()
  limitTarget(disk, () => (disk.exists('/b/.ballast') ? sizeBytes - 600 : 2 ** 40))
  const second = await open(disk, { [RATE]: 1, [RESERVE]: 0 })
  expect(await second.places()).toEqual(['/a', '/b future'])
})

test('a move is rejected if the target would then reject producers', async () => {
  const disk = new MemoryDisk()
  const { move } = await open(disk, { [RESERVE]: 10_000 })
  limitTarget(disk, () => 11_000)
  expect(await move('/b')).toBe('KAFKA_STORAGE_ERROR')
})

test('a replica whose move the metadata lacks is not recreated empty when its new disk is missing', async () => {
  const disk = new MemoryDisk()
  const first = await open(disk)
  first.broker.broker.parts!.controller.assignDirectories = () => new Promise(() => {})
  await first.move('/b')
  await soon(() => directoriesOf(disk)).toEqual(['/a/t-0 moved', '/b/t-0'])
  await first.close()
  const second = await open(disk, { 'log.dirs': '/a,/c' })
  expect(second.broker.broker.parts!.partitions.isOffline('t', 0)).toBe(true)
  await second.close()
  expect(await (await open(disk)).values()).toEqual(VALUES)
  await soon(() => directoriesOf(disk)).toEqual(['/b/t-0'])
})

test('a power loss at any step of a move loses no record', async () => {
  const disk = new MemoryDisk()
  const trace = disk.record()
  const first = await open(disk)
  const from = trace.operations.length
  await first.move('/b')
  await soon(() => directoriesOf(disk)).toEqual(['/b/t-0'])
  await first.produce('later')
  const acknowledged = trace.operations.length
  await first.close()
  const replay = new TraceReplay(trace)
  for (let at = from; at <= acknowledged; at++) {
    // Directory names decide which copy is used, so it is enough to crash after each rename and directory fsync.
    if (at < acknowledged && !['rename', 'syncDirectory'].includes(trace.operations[at - 1]!.kind)) continue
    replay.advanceTo(at)
    for (const choice of crashChoices(replay.pending.length, 2, at).filter(
      ({ kind }) => !/only|without|first/.test(kind)
    )) {
      const after = await open(replay.image(choice))
      const values = await after.values()
      expect(at < acknowledged ? values.slice(0, 3) : values).toEqual(at < acknowledged ? VALUES : [...VALUES, 'later'])
      await after.close()
    }
  }
})
