import { makeDurableDirectory, replaceWhole } from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { interruptedMove, setAside } from '../../src/replica/partition-files.ts'

const FILES = ['0.log', '5.log', 'partition.metadata']
const [FROM, TO] = ['/data/t-0', '/data/t-0.id-stray']

/** Quarantines a directory with an open file, and stops before fsync or rename number `step`. */
function interrupted(step: number): { disk: MemoryDisk; isDone: boolean } {
  const disk = new MemoryDisk({ platform: 'win32' })
  makeDurableDirectory(disk, FROM)
  for (const name of FILES) replaceWhole(disk, `${FROM}/${name}`, Buffer.from(name))
  disk.open(`${FROM}/0.log`)
  const hit = vi.spyOn(disk, 'hit').mockImplementation(() => {
    if (step-- === 0) throw new Error('crash')
  })
  try {
    setAside(disk, FROM, 'id', 'stray')
  } catch (error) {
    expect((error as Error).message).toBe('crash')
  }
  hit.mockRestore()
  return { disk, isDone: step >= 0 }
}

test.each(['kill', 'crash'] as const)('after a %s at any step, the directory is complete, marked or gone', how => {
  for (let step = 0; ; step++) {
    const { disk, isDone } = interrupted(step)
    disk[how]()
    const namesIn = (directory: string): string[] => FILES.filter(name => disk.exists(`${directory}/${name}`))
    expect([...namesIn(TO), ...namesIn(FROM)]).toEqual(FILES)
    if (disk.exists(FROM) && interruptedMove(disk, FROM) === null) expect(namesIn(FROM)).toEqual(FILES)
    if (!isDone) continue
    expect([step > FILES.length, disk.exists(FROM)]).toEqual([true, false])
    return
  }
})

test.each(['EPERM', 'EBUSY'])('on Linux, a rename that fails with %s leaves the directory unchanged', code => {
  const disk = new MemoryDisk({ platform: 'linux' })
  makeDurableDirectory(disk, FROM)
  for (const name of FILES) replaceWhole(disk, `${FROM}/${name}`, Buffer.from(name))
  disk.failAlways('rename', { code })
  expect(() => setAside(disk, FROM, 'id', 'deleted')).toThrow(code)
  expect(disk.list(FROM).map(({ name }) => name)).toEqual(FILES)
})
