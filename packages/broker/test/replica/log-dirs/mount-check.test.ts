import { resolve } from 'node:path'
import { type DiskSpace, replaceWhole } from '@streambus/base'
import { MemoryDisk } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { MountCheck } from '../../../src/replica/log-dirs/mount-check.ts'

class Machine extends MemoryDisk {
  mounted: readonly string[] = []

  override space(directory: string): DiskSpace {
    return { ...super.space(directory), device: this.mounted.findLast(each => directory.startsWith(each)) ?? '/' }
  }
}

/** `ids`: the entries of log.dirs, with the id in each one's meta.properties. */
function checkOf(disk: MemoryDisk, ids: Readonly<Record<string, string | null>>, lost: string[] = []): MountCheck {
  return new MountCheck({ disk, paths: Object.keys(ids), lost, idIn: path => ids[path] ?? null })
}

describe('an empty directory that the other log directories know', () => {
  function used(): Machine {
    const disk = new Machine()
    const ids = { '/a': 'A', '/b': 'B' }
    for (const path of Object.keys(ids)) disk.makeDirectory(path)
    checkOf(disk, ids).record(new Map(Object.entries(ids)))
    disk.removeDirectory('/b')
    return disk
  }

  test('is rejected until its id is listed as lost', () => {
    expect(checkOf(used(), { '/a': 'A', '/b': null }).problem('/b')).toContain('set log.dirs.lost=B')
    expect(checkOf(used(), { '/a': 'A', '/b': null }, ['B']).problem('/b')).toBeNull()
  })

  test.skipIf(resolve('/') !== '/')('counts as unmounted unless it is on a mounted disk of its own', () => {
    const disk = used()
    disk.makeDirectory('/b')
    disk.mounted = ['/a']
    expect([...checkOf(disk, { '/a': 'A', '/b': null }).unmountedIds()]).toEqual(['B'])
    disk.mounted = ['/a', '/b']
    expect([...checkOf(disk, { '/a': 'A', '/b': null }).unmountedIds()]).toEqual([])
  })

  test('is new if its data is at another path now, as is a directory that was added', () => {
    const check = checkOf(used(), { '/a': 'A', '/b': null, '/c': 'B', '/d': null })
    expect(['/a', '/b', '/c', '/d'].map(path => check.problem(path))).toEqual([null, null, null, null])
  })

  test('is new after a start without it in log.dirs', () => {
    const disk = used()
    checkOf(disk, { '/a': 'A' }).record(new Map([['/a', 'A']]))
    expect(checkOf(disk, { '/a': 'A', '/b': null }).problem('/b')).toBeNull()
  })
})

describe.skipIf(resolve('/') !== '/')('an empty directory at or below a mount point of fstab', () => {
  function machine(): Machine {
    const disk = new Machine()
    for (const path of ['/etc', '/mnt/data']) disk.makeDirectory(path)
    const lines = [
      'UUID=1 / ext4 defaults 0 1',
      'UUID=2\t/mnt/data/  xfs nofail 0 2',
      'UUID=3 /mnt/my\\040disk xfs noauto 0 2',
      '#UUID=4 /old ext4 defaults 0 2',
      'tmpfs /scratch tmpfs defaults 0 0',
      '/srv /bound none ro,bind 0 0'
    ]
    replaceWhole(disk, '/etc/fstab', Buffer.from(lines.join('\n')))
    return disk
  }

  test.each(['/mnt/data', '/mnt/data/logs', '/mnt/my disk/logs'])(
    '%s is rejected unless it is listed as lost',
    path => {
      expect(checkOf(machine(), { [path]: null }).problem(path)).toMatch(/is not mounted: mount it.*log\.dirs\.lost=/)
      expect(checkOf(machine(), { [path]: null }, [path]).problem(path)).toBeNull()
      expect(checkOf(machine(), { [path]: 'A' }).problem(path)).toBeNull()
    }
  )

  test.each(['/mnt/database', '/old', '/scratch/logs', '/bound', '/var/lib/streambus'])('%s is new', path => {
    expect(checkOf(machine(), { [path]: null }).problem(path)).toBeNull()
  })

  test('is new on a disk that is mounted below an unmounted one', () => {
    const disk = machine()
    replaceWhole(disk, '/etc/fstab', Buffer.from('/dev/xvdb /mnt auto defaults,nofail 0 2'))
    disk.mounted = ['/mnt/data']
    expect(checkOf(disk, { '/mnt/data/logs': null }).problem('/mnt/data/logs')).toBeNull()
    expect(checkOf(disk, { '/mnt/logs': null }).problem('/mnt/logs')).toContain('/mnt of /etc/fstab is not mounted')
  })

  test('is new once the disk is mounted', () => {
    const disk = machine()
    disk.mounted = ['/mnt/data']
    expect(checkOf(disk, { '/mnt/data/logs': null }).problem('/mnt/data/logs')).toBeNull()
  })
})
