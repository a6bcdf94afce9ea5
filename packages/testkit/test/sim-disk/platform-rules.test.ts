import { readWhole, replaceWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { MemoryDisk } from '../../src/index.ts'

function diskOf(platform: MemoryDisk['platform']): MemoryDisk {
  const disk = new MemoryDisk({ platform })
  disk.makeDirectory('/Data')
  replaceWhole(disk, '/Data/File', Buffer.from('old'))
  return disk
}

test.each(['darwin', 'win32'] as const)('%s ignores case and keeps the first spelling', platform => {
  const disk = diskOf(platform)
  disk.makeDirectory('/DATA/New')
  expect(String(readWhole(disk, '/data/FILE'))).toBe('old')
  expect(disk.list('/data').map(({ name }) => name)).toEqual(['File', 'New'])
  expect(diskOf('linux').exists('/data')).toBe(false)
})

test('win32 renames and deletes an open file, but neither replaces it nor renames its directory', () => {
  const disk = diskOf('win32')
  const file = disk.open('/Data/File', { readOnly: true })
  expect(() => replaceWhole(disk, '/Data/File', Buffer.from('new'))).toThrow('EPERM')
  expect(() => disk.rename('/Data', '/Other')).toThrow('EPERM')
  expect(() => file.syncNow()).toThrow('EPERM')
  disk.rename('/Data/File', '/Data/Moved')
  disk.unlink('/Data/Moved')
  disk.rename('/Data', '/Other')
  expect(file.sizeBytes()).toBe(3)
})

test.each(['con', 'NUL', 'a:b', 'a?', 'dot.', 'space '])('win32 rejects the name %j', name => {
  expect(() => diskOf('win32').open(`/Data/${name}`, { create: true })).toThrow('EINVAL')
  expect(() => diskOf('win32').makeDirectory(`/Data/${name}`)).toThrow('EINVAL')
  diskOf('darwin').makeDirectory(`/Data/${name}`)
})
