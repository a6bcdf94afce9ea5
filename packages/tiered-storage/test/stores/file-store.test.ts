import fs from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test, vi } from 'vitest'
import { listAll } from '../../../../tests/sim/kit/sim-store.ts'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { FileStore } from '../../src/stores/file-store.ts'

const BYTES = [Buffer.from('bytes')]

async function opened() {
  const directory = await fs.mkdtemp(path.join(os.tmpdir(), 'file-store-'))
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await fs.rm(directory, { recursive: true })
  })
  const clock = new ManualClock()
  const store = new FileStore({ kind: 'file', url: pathToFileURL(directory).href, directory }, { clock })
  return { directory, clock, store }
}

test('temporary files are hidden, old ones are deleted, and so are empty directories', async () => {
  const { directory, clock, store } = await opened()
  await fs.mkdir(path.join(directory, '.tmp'))
  for (const [name, ageMs] of Object.entries({ old: 86_400_000, recent: 60_000 })) {
    const [file, time] = [path.join(directory, '.tmp', name), new Date(clock.wallMs() - ageMs)]
    await fs.writeFile(file, '')
    await fs.utimes(file, time, time)
  }
  await store.put('a/b/c', BYTES)
  expect(await listAll(store)).toEqual([{ key: 'a/b/c', sizeBytes: 5 }])
  await store.delete(['a/b/c'])
  expect(await fs.readdir(directory, { recursive: true })).toEqual(['.tmp', path.join('.tmp', 'recent')])
})

test.skipIf(process.platform === 'win32')('a put fsyncs the file, renames it, and fsyncs each directory', async () => {
  const { directory, store } = await opened()
  await store.put('first', BYTES)
  const steps: string[] = []
  const { open, rename } = fs
  vi.spyOn(fs, 'rename').mockImplementation((from, to) => rename(from, to).then(() => void steps.push('rename')))
  vi.spyOn(fs, 'open').mockImplementation(async (file, ...rest) => {
    const name = `/${path.relative(directory, String(file)).replace(/^\.tmp.*/, '.tmp')}`
    return Object.assign(await open(file, ...rest), { sync: async () => void steps.push(name) })
  })
  await store.put('a/b/c', BYTES)
  expect(steps).toEqual(['/.tmp', 'rename', '/a/b', '/a', '/'])
})

test('a hung mount fails by the deadline, and holds only a few threads', async () => {
  const { clock, store } = await opened()
  const mount = Promise.withResolvers<never>()
  const open = vi.spyOn(fs, 'open').mockReturnValue(mount.promise)
  const reads = Array.from({ length: 20 }, () => store.get('a').catch((error: Error) => error.message))
  clock.advance(60_000)
  for (const message of await Promise.all(reads)) expect(message).toContain('no response within 60 s')
  mount.reject(new Error('the mount is back'))
  await listAll(store)
  expect(open.mock.calls.length).toBeLessThanOrEqual(4)
})

test('a conditional put works without hard links', async () => {
  const { store } = await opened()
  vi.spyOn(fs, 'link').mockRejectedValue(Object.assign(new Error('no links'), { code: 'ENOTSUP' }))
  await store.put('a', BYTES, { ifAbsent: true })
  await expect(store.put('a', BYTES, { ifAbsent: true })).rejects.toMatchObject({ kind: 'exists' })
})

test.each(['../a', '/a', 'a\\b', '.tmp/a'])('the key %s cannot lead out of the objects', async key => {
  await expect((await opened()).store.get(key)).rejects.toThrow('is not a valid key')
})

test('only the claim creates the root', async () => {
  const { directory, store } = await opened()
  await fs.rmdir(directory)
  await expect(store.put('packs/a', BYTES)).rejects.toThrow('Check the mount')
  await expect(fs.stat(directory)).rejects.toThrow('ENOENT')
  await store.put('cluster.json', BYTES)
  await store.put('packs/a', BYTES)
})
