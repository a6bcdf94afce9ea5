import { nodeClock, nodePrng } from '@streambus/base/node'
import { encodeOwner, readOwner } from '@streambus/tiered-storage'
import { expect, test, vi } from 'vitest'
import { SimStore } from '../../../../tests/sim/kit/sim-store.ts'
import { Stores, type StoresOptions } from '../../src/remote/stores.ts'

const URL = 's3://bucket/a'

/** The active controller of a cluster whose current store id is `first.second`. */
function controllerWith(state: { segments: object[]; ownerId?: string; versionProblem?: string }) {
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
    versionProblem: () => state.versionProblem ?? null
  })
  const changes = () => execute.mock.calls.length + store.requests.filter(({ operation }) => operation !== 'get').length
  return { stores, changes }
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

test('an owner file with any flipped bit is corrupt, and never names another cluster', async () => {
  const store = new SimStore(nodeClock)
  const owner = encodeOwner({ clusterId: 'cluster', storeId: 'store' })
  for (let at = 0; at < owner.length - 1; at++) {
    store.objects.set(`${URL}/cluster.json`, Buffer.from(owner.map((byte, i) => (i === at ? byte ^ 1 : byte))))
    await expect(readOwner(store.open(URL))).rejects.toMatchObject({ kind: 'corrupt' })
  }
})
