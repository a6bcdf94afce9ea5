import fs from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { nodeClock, nodePrng } from '@streambus/base/node'
import { encodeOwner, readOwner } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { SimStore } from '../../../../tests/sim/kit/sim-store.ts'
import { Stores, type StoresOptions } from '../../src/tiered/stores.ts'

const URL = 's3://bucket/a'

/** The active controller of a cluster whose current store id is `first.second`. */
function controllerWith(
  state: { segments: object[]; ownerId?: string; versionProblem?: string },
  own: Partial<StoresOptions> = {}
) {
  const store = new SimStore(nodeClock)
  const owner = encodeOwner({ clusterId: 'c', storeId: state.ownerId ?? '' })
  if (state.ownerId !== undefined) store.objects.set(`${URL}/cluster.json`, owner)
  const remote = { store: { storeId: 'first.second' }, all: () => [{ log: { segments: state.segments } }] }
  const execute = vi.fn()
  const stores = new Stores({
    url: URL,
    clusterId: 'c',
    openStore: async url => store.open(url),
    controller: { image: { clusterId: 'c', remote }, execute } as unknown as StoresOptions['controller'],
    isActiveController: () => true,
    quorum: { confirm: async () => {} },
    clock: nodeClock,
    prng: nodePrng,
    versionProblem: () => state.versionProblem ?? null,
    ...own
  })
  const changes = () => execute.mock.calls.length + store.requests.filter(({ operation }) => operation !== 'get').length
  return { stores, changes, remote }
}

test.each([
  ['an emptied prefix, if the cluster has segments', { segments: [{}] }, "does not have this cluster's remote"],
  ['an earlier store, if the cluster has segments', { segments: [{}], ownerId: 'first' }, 'does not have'],
  ['the prefix of a cluster with the same id', { segments: [], ownerId: 'other.second' }, 'another cluster'],
  ['any prefix below the required metadata.version', { segments: [], versionProblem: 'raise it' }, 'raise it']
])('the controller does not claim %s', async (_, state, message) => {
  const { stores, changes } = controllerWith(state)
  await expect(stores.own()).rejects.toThrow(message)
  expect(changes()).toBe(0)
})

test("a store that was opened before the metadata had an earlier release's store id is not claimed", async () => {
  const { stores, changes, remote } = controllerWith({ segments: [] })
  const { store } = remote
  Object.assign(remote, { store: undefined })
  const result = stores.own()
  remote.store = store
  await expect(result).rejects.toThrow('reopened')
  expect(changes()).toBe(0)
})

test('an owner file with any flipped bit is corrupt, and never names another cluster', async () => {
  const store = new SimStore(nodeClock)
  const owner = encodeOwner({ clusterId: 'cluster', storeId: 'store' })
  for (let at = 0; at < owner.length - 1; at++) {
    store.objects.set(`${URL}/cluster.json`, Buffer.from(owner.map((byte, i) => (i === at ? byte ^ 1 : byte))))
    await expect(readOwner(store.open(URL))).rejects.toMatchObject({ kind: 'corrupt' })
  }
})

/** A claimed file store whose root is a mount point. */
async function mounted(segments: object[]) {
  const directory = await fs.mkdtemp(path.join(os.tmpdir(), 'mounted-'))
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await fs.rm(directory, { recursive: true })
  })
  const [root, share, hidden] = ['root', 'share', 'hidden'].map(name => path.join(directory, name)) as [
    string,
    string,
    string
  ]
  await fs.mkdir(root)
  await fs.writeFile(path.join(root, 'cluster.json'), encodeOwner({ clusterId: 'c', storeId: 'first.second' }))
  const { stores } = controllerWith({ segments }, { url: pathToFileURL(root).href, openStore })
  const { rename } = fs
  const unmount = () => rename(root, share).then(() => fs.mkdir(root))
  const remount = () => rename(root, hidden).then(() => rename(share, root))
  return { stores, root, unmount, remount, store: (await stores.own()).store }
}

test.for([[[{}]], [[]]])(
  'an unmounted file store is neither written to nor claimed, with segments %j',
  async ([segments]) => {
    const { stores, store, root, unmount, remount } = await mounted(segments as object[])
    await unmount()
    await expect(store.put('packs/a', [Buffer.from('a')])).rejects.toThrow('Mount it')
    await expect(stores.own()).rejects.toThrow('Mount it')
    expect(await fs.readdir(root)).toEqual([])
    await remount()
    await store.put('packs/a', [Buffer.from('a')])
  }
)

test.for([false, true])('a put fails if the store is unmounted during it; remounted: %s', async isRemounted => {
  const { store, unmount, remount } = await mounted([{}])
  const { prototype } = (await openStore('file:///unused')).constructor as { prototype: typeof store }
  const { put } = prototype
  vi.spyOn(prototype, 'put').mockImplementation(async function (this: typeof store, ...args) {
    await unmount()
    await put.apply(this, args)
    if (isRemounted) await remount()
  })
  await expect(store.put('packs/a', [Buffer.from('a')])).rejects.toThrow(/mount/i)
})

test.for(['cuts/1', 'segments/1'])('a new cluster rejects a prefix with %s but no cluster.json', async key => {
  const store = new SimStore(nodeClock)
  store.objects.set(`${URL}/${key}`, Buffer.from('x'))
  const controller = { image: { clusterId: 'c', remote: { store: null, all: () => [] } } } as never
  const { stores } = controllerWith({ segments: [] }, { controller, openStore: async url => store.open(url) })
  await expect(stores.own()).rejects.toThrow('has objects of another cluster')
})
