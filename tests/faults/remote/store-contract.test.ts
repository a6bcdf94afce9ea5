// What every object store does. The simulated store is included, so that the simulations can be trusted.
import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { nodeClock } from '@streambus/base/node'
import { type ObjectStore, probeStore, type StoreOptions, type StoreRequest } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, type MockRequest, MockS3 } from '../../sim/kit/mock-s3.ts'
import { listAll, SimStore } from '../../sim/kit/sim-store.ts'
import { testStore } from './test-store.ts'

/** Opens stores below one parent prefix. */
type Open = (name: string, options?: StoreOptions) => Promise<ObjectStore>

function below(url: string): Open {
  return (name, options) => {
    const own = url.replace(/\?|$/, `/${encodeURIComponent(name)}$&`)
    // A cluster would create this directory when it claims the store.
    if (own.startsWith('file:')) mkdirSync(new URL(own), { recursive: true })
    return openStore(own, options)
  }
}

async function onMock(ignored: readonly string[] = []): Promise<Open> {
  const mock = await new MockS3().start()
  onTestFinished(() => mock.stop())
  for (const [name, value] of Object.entries(MOCK_KEYS)) vi.stubEnv(name, value)
  const unset = Object.fromEntries(ignored.map(name => [name, undefined]))
  mock.intercept = (request: MockRequest) => mock.respond({ ...request, headers: { ...request.headers, ...unset } })
  return below(mock.url('parent'))
}

const STORES: Record<string, () => Promise<Open>> = {
  'the file store or MinIO': async () => below((await testStore()).url),
  'the S3 store on a mock': () => onMock(),
  'the S3 store on a mock that ignores Range and conditions': () => onMock(['range', 'if-none-match']),
  'the simulated store': async () => {
    const simulated = new SimStore(nodeClock)
    return async (name, options) => simulated.open(`s3://bucket/${name}`, options)
  }
}

const text = (value: string): Buffer[] => [Buffer.from(value)]
const keysOf = async (store: ObjectStore, prefix = ''): Promise<string[]> =>
  (await listAll(store, prefix)).map(({ key }) => key)

for (const [title, create] of Object.entries(STORES)) {
  async function opened(name = 'a', options?: StoreOptions): Promise<ObjectStore> {
    const store = await (await create())(name, options)
    onTestFinished(() => store.close())
    return store
  }

  describe(`objects in ${title}`, () => {
    test('returns the concatenated parts, whole and by range', async () => {
      const store = await opened()
      const parts = [randomBytes(700_000), new Uint8Array(0), new Uint8Array([1, 2, 3]), randomBytes(900_000)]
      const whole = Buffer.concat(parts)
      await store.put('x/y', parts)
      expect((await store.get('x/y')).equals(whole)).toBe(true)
      for (const [start = 0, length = 0] of [
        [0, 1],
        [699_999, 300_000],
        [whole.length - 5, 5],
        [9, 0]
      ])
        expect((await store.get('x/y', { start, length })).equals(whole.subarray(start, start + length))).toBe(true)
    })

    test('reports a missing object as not-found, and a range beyond the end as corrupt', async () => {
      const store = await opened()
      await expect(store.get('x/y')).rejects.toMatchObject({ kind: 'not-found' })
      await store.put('x/y', text('12345'))
      await expect(store.get('x/z', { start: 0, length: 1 })).rejects.toMatchObject({ kind: 'not-found' })
      for (const start of [3, 5, 99])
        await expect(store.get('x/y', { start, length: 3 })).rejects.toMatchObject({ kind: 'corrupt' })
    })

    test('replaces an object, even an empty one, only without ifAbsent', async () => {
      const store = await opened()
      await store.put('x', [], { ifAbsent: true })
      await expect(store.put('x', text('second'), { ifAbsent: true })).rejects.toMatchObject({ kind: 'exists' })
      expect(await store.get('x')).toHaveLength(0)
      await store.put('x', text('third'))
      expect(String(await store.get('x'))).toBe('third')
    })

    test.skipIf(title.includes('ignores'))('lets exactly one of several concurrent conditional puts win', async () => {
      const store = await opened()
      const results = await Promise.allSettled([0, 1, 2, 3].map(n => store.put('x', text(`${n}`), { ifAbsent: true })))
      const outcomes = results.map(result => (result.status === 'fulfilled' ? 'ok' : result.reason.kind))
      expect(outcomes.toSorted((a, b) => a.localeCompare(b))).toEqual(['exists', 'exists', 'exists', 'ok'])
      expect(String(await store.get('x'))).toBe(`${outcomes.indexOf('ok')}`)
    })

    test('passes the probe, which leaves nothing behind', async () => {
      const store = await opened()
      await probeStore(store, 'test')
      expect(await keysOf(store)).toEqual([])
    })
  })

  describe(`prefixes and requests in ${title}`, () => {
    test('lists by ascending key across pages and directories, with sizes', async () => {
      const store = await opened("é +&'%=(x)")
      expect(await keysOf(store)).toEqual([])
      const many = Array.from({ length: 16 }, (_, n) => `d/${10 + n}`)
      const keys = ['d-1', 'd.x', 'd/1/a', ...many, 'd0', 'e/f/g']
      await Promise.all(keys.toReversed().map(key => store.put(key, text(key))))
      expect(await listAll(store)).toEqual(keys.map(key => ({ key, sizeBytes: key.length })))
      expect(await keysOf(store, 'd/')).toEqual(['d/1/a', ...many])
      await store.delete([...many, 'd/missing', 'missing/too', 'e/f/g'])
      expect(await keysOf(store)).toEqual(['d-1', 'd.x', 'd/1/a', 'd0'])
    })

    test('keeps a prefix apart from one that begins with the same letters', async () => {
      const open = await create()
      const [a, ab] = [await open('a'), await open('ab')]
      await ab.put('x', text('1'))
      await a.delete(['x'])
      expect([await keysOf(a), await keysOf(ab)]).toEqual([[], ['x']])
      for (const store of [a, ab]) store.close()
    })

    test('reports each request with its outcome and payload', async () => {
      const requests: StoreRequest[] = []
      const store = await opened('a', { onRequest: request => void requests.push(request) })
      await store.put('x', text('12345'))
      await store.get('x', { start: 1, length: 2 })
      await store.delete(['x'])
      await store.get('x').catch(() => {})
      const lines = requests.map(({ operation, outcome, bytes }) => `${operation} ${outcome} ${bytes}`)
      expect(lines).toEqual(['put ok 5', 'get ok 2', 'delete ok 0', 'get not-found 0'])
    })

    test('rejects running and later requests when it is closed', async () => {
      const store = await opened()
      const running = store.get('x')
      store.close()
      await expect(running).rejects.toMatchObject({ kind: 'unavailable' })
      await expect(store.put('x', text('1'))).rejects.toThrow('is closed')
      await expect(keysOf(store)).rejects.toThrow('is closed')
    })
  })
}
