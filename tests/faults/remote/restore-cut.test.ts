// `streambus restore URL` on cuts (backup points) that are built without a broker.
import fs from 'node:fs'
import { crc32 } from 'node:zlib'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { startBroker } from '@streambus/testkit'
import { type Extent, type ObjectStore, StoreError } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { batchAt, EPOCH, partitionOf, putCut, putPack, putSegment } from './built-cut.ts'
import { committedIn, openOfflineLog, readExtents, run, savedCut, verifyLogs } from './parts.ts'
import { testStore } from './test-store.ts'
import { place } from './tiered-topic.ts'

async function emptyStore(): Promise<ObjectStore> {
  const store = await openStore((await testStore()).url)
  onTestFinished(() => store.close())
  return store
}

async function setup() {
  const store = await emptyStore()
  const restore = async (...args: string[]) => {
    const { exitCode, stdout, stderr } = await run(['restore', store.url, ...args])
    return { exitCode, text: `${stdout.toString()}${stderr}` }
  }
  return { store, root: place(), restore }
}

/** Cut N has the offsets below N. Resolves with the keys of the cuts and of the packs. */
async function threeCuts(store: ObjectStore): Promise<{ cuts: string[]; packs: string[] }> {
  const [cuts, extents] = [[] as string[], [] as Extent[]]
  for (const sequence of [1, 2, 3]) {
    extents.push(...(await putPack(store, sequence, [batchAt(sequence - 1)])))
    cuts.push(await putCut(store, { sequence, partitions: [partitionOf(extents)] }))
  }
  return { cuts, packs: extents.map(({ key }) => key) }
}

function restoredLog(directory: string) {
  const log = openOfflineLog({ disk: nodeDisk, clock: nodeClock, directory: `${directory}/orders-0` })
  const { logStartOffset: start, logEndOffset: end, latestEpoch: epoch } = log
  const values = committedIn(log).map(([, value]) => Number(value))
  log.closeUnclean()
  return { start, end, epoch, values }
}

async function flipBit(store: ObjectStore, key: string): Promise<void> {
  const bytes = await store.get(key)
  await store.put(key, [bytes.fill((bytes[30] as number) ^ 1, 30, 31)])
}

test('the latest cut is the default, and --at takes a name or a time', async () => {
  const { store, root, restore } = await setup()
  await threeCuts(store)
  const listed = JSON.parse((await restore('--list', '--json')).text)
  expect(listed[1]).toEqual({ cut: 'cut-2-1', createdAt: '2026-01-01T00:01:00.000Z' })
  for (const [at, values] of [
    [[], [0, 1, 2]],
    [
      ['--at', 'cut-2-1'],
      [0, 1]
    ],
    [['--at', '2026-01-01T00:00:59Z'], [0]]
  ] as const) {
    const target = `${root}/${values.length}`
    const { text } = await restore('--log-dirs', target, ...at)
    expect(text).toContain(`start --log-dirs ${target} --set remote.storage.url=NEW_URL --brokers 2`)
    for (const id of [1, 2]) expect(restoredLog(`${target}/${id}`).values).toEqual(values)
  }
})

test('wrong arguments and a prefix without a cluster are usage errors', async () => {
  const { store, root, restore } = await setup()
  expect(await restore('--list')).toEqual({ exitCode: 2, text: expect.stringContaining('holds no StreamBus cluster') })
  await threeCuts(store)
  const target = ['--log-dirs', root]
  for (const [args, problem] of [
    [[], 'requires target directories'],
    [[...target, '--at', 'cut-4-1'], 'does not exist'],
    [[...target, '--at', '2025-01-01'], 'is before every cut'],
    [[...target, '--verify'], 'restores nothing'],
    [[...target, '--drop-user', 'ann'], 'has no user ann'],
    [['--list', '--at', '1h'], '--at cannot be combined']
  ] as const)
    expect(await restore(...args)).toEqual({ exitCode: 2, text: expect.stringContaining(problem) })
})

test('machines that restore one broker each cannot mix cuts when a new one appears', async () => {
  const { store, root, restore } = await setup()
  await threeCuts(store)
  const one = (nodeId: number, name: string, ...at: string[]) =>
    restore('--log-dirs', `${root}/${name}`, '--node-id', `${nodeId}`, '--restore-id', 'a', '--json', ...at)
  for (const at of [[], ['--at', 'now']])
    expect(await one(1, 'a', ...at)).toEqual({ exitCode: 2, text: expect.stringContaining('use --at cut-3-1') })
  const clusterOf = async (nodeId: number, name: string, cut: string): Promise<string> =>
    JSON.parse((await one(nodeId, name, '--at', cut)).text).clusterId
  const first = await clusterOf(1, 'a', 'cut-3-1')
  await putCut(store, { sequence: 4, partitions: [partitionOf([])] })
  expect(await clusterOf(2, 'b', 'cut-3-1')).toBe(first)
  expect(await clusterOf(2, 'c', 'cut-4-1')).not.toBe(first)
})

test.each(['corrupt cut', 'corrupt pack', 'missing pack', 'truncated pack'])(
  'a %s is an error that names the earlier cuts, and leaves nothing behind',
  async fault => {
    const { store, root, restore } = await setup()
    const { cuts, packs } = await threeCuts(store)
    const key = (fault.endsWith('cut') ? cuts : packs)[2] as string
    if (fault.startsWith('corrupt')) await flipBit(store, key)
    else await (fault.startsWith('missing') ? store.delete([key]) : store.put(key, [Buffer.alloc(9)]))
    for (const args of [['--verify'], ['--log-dirs', root]])
      expect(await restore(...args)).toEqual({ exitCode: 4, text: expect.stringMatching(/cut-2-1 .*, cut-1-1 /) })
    expect(fs.readdirSync(root)).toEqual([])
    expect((await restore('--verify', '--at', 'cut-2-1')).exitCode).toBe(0)
  }
)

test.each([0, 1, 2])('--skip-damaged leaves out only the records of pack %i, and keeps the offsets', async lost => {
  const { store, root, restore } = await setup()
  await flipBit(store, (await threeCuts(store)).packs[lost] as string)
  const { exitCode, text } = await restore('--log-dirs', root, '--skip-damaged')
  expect([exitCode, text]).toEqual([4, expect.stringContaining(`DAMAGED: orders-0, offsets ${lost} to ${lost}`)])
  const values = [0, 1, 2].filter(offset => offset !== lost)
  for (const id of [1, 2]) expect(restoredLog(`${root}/${id}`)).toMatchObject({ start: 0, end: 3, values })
})

test('a restore commits the open transactions that the cut names, and aborts the others', async () => {
  const { store, root, restore } = await setup()
  const open = (offset: number, producerId: number) =>
    batchAt(offset, { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const partition = partitionOf(await putPack(store, 1, [open(0, 7), open(1, 8)]))
  await putCut(store, { sequence: 1, partitions: [{ ...partition, unmarkedProducerIds: [8] }] })
  await restore('--log-dirs', root, '--brokers', '1')
  expect(restoredLog(root)).toMatchObject({ end: 4, values: [1] })
})

test('a cut under the key of another is damage', async () => {
  const { store, restore } = await setup()
  const [first = '', , last = ''] = (await threeCuts(store)).cuts
  await store.put(last, [await store.get(first)])
  expect(await restore('--verify')).toEqual({ exitCode: 4, text: expect.stringContaining('holds another cut') })
})

test('a segment that was copied after the cut is read from whichever prefix has it intact', async () => {
  const { store, root, restore } = await setup()
  const earlier = await emptyStore()
  const [copied, corrupt] = [await putSegment(store, 0), await putSegment(store, 1)]
  await putSegment(earlier, 1)
  await flipBit(store, corrupt.key)
  const segments = [copied, corrupt].map(segment => ({ ...segment, origin: earlier.url }))
  await putCut(store, { sequence: 1, partitions: [partitionOf([], 2)], segments })
  expect((await restore('--verify')).exitCode).toBe(0)
  await restore('--log-dirs', root, '--brokers', '1')
  const config = { 'remote.storage.url': (await emptyStore()).url, 'log.retention.ms': '-1', 'node.id': '1' }
  const broker = await startBroker({ dataDir: root, config })
  onTestFinished(() => broker.stop())
  expect((await run(['consume', 'orders', '-b', broker.bootstrap])).stdout.toString()).toBe('0\n1\n')
})

test('the directory of a store, given as a path, is an error that names its URL', async () => {
  const root = place()
  fs.writeFileSync(`${root}/cluster.json`, '')
  expect((await run(['restore', root, '--verify'])).stderr).toContain('give its URL, file://')
})

test('the local log continues the remote log, and a transaction that is open at the cut is aborted', async () => {
  const { store, root, restore } = await setup()
  const segments = [await putSegment(store, 0), await putSegment(store, 1)]
  const open = { producerId: 7, producerEpoch: 0, baseSequence: 4, isTransactional: true }
  const extents = await putPack(store, 1, [batchAt(1), batchAt(2), batchAt(3, open)])
  await putCut(store, { sequence: 1, partitions: [partitionOf(extents, 2)], segments })
  const result = JSON.parse((await restore('--log-dirs', root, '--brokers', '1', '--json')).text)
  expect(result).toMatchObject({ cut: 'cut-1-1', remoteSegments: 2, origins: [store.url], damage: [] })
  expect(restoredLog(root)).toEqual({ start: 2, end: 5, epoch: EPOCH, values: [2] })

  await putCut(store, { sequence: 2, partitions: [partitionOf(extents.slice(2))], segments })
  expect(await restore('--verify')).toEqual({ exitCode: 4, text: expect.stringContaining('ends at offset 2, outside') })
})

test('--verify lists all damage, also in other origins; a restore reports what a listing shows', async () => {
  const { store, root, restore } = await setup()
  const earlier = await emptyStore()
  const foreign = { ...(await putSegment(earlier, 0)), origin: earlier.url }
  const [missing, short, intact] = [await putSegment(store, 1), await putSegment(store, 2), await putSegment(store, 3)]
  const segments = [foreign, missing, short, intact]
  const tail = await putPack(store, 1, [batchAt(4)])
  await putCut(store, { sequence: 1, partitions: [partitionOf(tail)], segments })
  expect(await restore('--verify')).toEqual({ exitCode: 0, text: expect.stringContaining('4 remote segments') })

  await flipBit(earlier, foreign.key)
  await store.delete([missing.key])
  await store.put(short.key, [Buffer.alloc(9)])
  const listed = [expect.stringMatching(/offsets 1 to 1: .* is missing/), expect.stringContaining('has 9 bytes')]
  const restored = await restore('--log-dirs', root, '--json')
  expect([restored.exitCode, JSON.parse(restored.text).damage]).toEqual([4, listed])

  const badCrc = batchAt(0).fill(1, 17, 21)
  const extents = await putPack(store, 2, [batchAt(5), batchAt(4), badCrc, batchAt(0, { leaderEpoch: EPOCH + 1 })])
  const lost = { ...(tail[0] as Extent), key: 'packs/lost' }
  const groups = [[lost, lost], extents.slice(0, 2), extents.slice(2, 3), extents.slice(3)]
  await putCut(store, { sequence: 2, partitions: groups.map(group => partitionOf(group)), segments })
  const verified = await restore('--verify', '--json')
  const problems = [/packs\/lost/, /packs\/lost/, /4 follows offset 5/, /orders-2: .*CRC/, /epoch 4/, /0 to 0: .*CRC/]
  const expected = [...problems.map(problem => expect.stringMatching(problem)), ...listed]
  expect([verified.exitCode, JSON.parse(verified.text).damage]).toEqual([4, expected])
})

test('1,000 partitions with small extents cost one request for each pack, and nothing is written', async () => {
  const store = await emptyStore()
  const packs: Extent[][] = []
  for (const offset of [0, 1, 2]) packs.push(await putPack(store, offset, Array(1_000).fill(batchAt(offset))))
  const partitions = Array.from({ length: 1_000 }, (_, at) => partitionOf(packs.map(pack => pack.at(-at) as Extent)))
  await putCut(store, { sequence: 1, partitions })
  const operations: string[] = []
  const counted = await openStore(store.url, { onRequest: ({ operation }) => operations.push(operation) })
  onTestFinished(() => counted.close())
  expect(await verifyLogs(await savedCut({ store: counted, openStore, clock: nodeClock }), () => {})).toEqual([])
  expect(operations.filter(operation => operation !== 'list')).toEqual(['get', 'get', 'get', 'get'])
})

/** Each key is a pack with these bytes. */
function fakeStore(bytes: Buffer, count: number) {
  const get = vi.fn<ObjectStore['get']>(async (_, { start, length } = { start: 0, length: 0 }) =>
    bytes.subarray(start, start + length)
  )
  const common = { position: 0, length: bytes.length, baseOffset: 0, endOffset: 1, crc: crc32(bytes) }
  const extents = Array.from({ length: count }, (_, at) => ({ key: `${at}`, ...common }))
  return { store: { get } as unknown as ObjectStore, get, extents }
}

test('downloads run in parallel, and at most one window ahead of the reader', async () => {
  const { store, get, extents } = fakeStore(Buffer.alloc(100), 40)
  const first = readExtents(store, extents, 400).next()
  expect(get).toHaveBeenCalledTimes(4)
  await first
  await new Promise(setImmediate)
  expect(get).toHaveBeenCalledTimes(8)
})

test('a large extent is assembled from several requests', async () => {
  const bytes = Buffer.alloc(9 << 20, 'abcdefg')
  const { store, get, extents } = fakeStore(bytes, 1)
  const [result] = await Array.fromAsync(readExtents(store, extents))
  expect([bytes.equals(result as Buffer), get.mock.calls.length]).toEqual([true, 2])
})

test('a corrupt response is repeated, and an outage is not reported as damage', async () => {
  const { store, get, extents } = fakeStore(Buffer.from('abc'), 1)
  get.mockResolvedValueOnce(Buffer.from('abd'))
  expect(await Array.fromAsync(readExtents(store, extents))).toEqual([Buffer.from('abc')])
  get.mockRejectedValue(new StoreError('unavailable', 'down'))
  await expect(Array.fromAsync(readExtents(store, extents))).rejects.toThrow('down')
})
