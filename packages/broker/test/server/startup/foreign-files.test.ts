import { parentOf, replaceWhole } from '@streambus/base'
import { loadConfig } from '@streambus/broker'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { checkLogDirs } from '../../../src/server/startup/open-directories.ts'

async function check(files: readonly string[], flags: Record<string, string> = {}): Promise<void> {
  const disk = new MemoryDisk()
  for (const file of files) {
    disk.makeDirectory(parentOf(`/data/${file}`))
    replaceWhole(disk, `/data/${file}`, Buffer.alloc(0))
  }
  checkLogDirs(disk, (await loadConfig({ flags: { 'log.dirs': '/data', ...flags } })).values)
}

test.for([
  ['backup.tar.gz', /other files, such as .*backup.tar.gz.*log.dirs.lost=\/data/],
  ['photos-2024/a.jpg', /a\.jpg/],
  ['volume/streambus/meta.properties', /contains the log directory .*streambus:/]
] as const)('a new log directory with %s is refused, unless the operator accepts it', async ([file, message]) => {
  await expect(check([file])).rejects.toThrow(message)
  await check([file], { 'log.dirs.lost': '/data' })
})

test('the files of a new volume or deployment are not foreign', async () => {
  const files = ['lost+found/1', '.DS_Store', '.gitkeep', 'logs/.gitkeep', 'streambus.yaml', 'tls/ca.pem', 'nohup.out']
  await expect(check(files)).resolves.toBeUndefined()
  await expect(check(['second/meta.properties'], { 'log.dirs': '/data,/data/second' })).resolves.toBeUndefined()
})

test.for(['meta.properties', '__cluster_metadata/vote', '.lock'])('a directory with %s may have any file', file =>
  expect(check([file, 'backup.tar.gz'])).resolves.toBeUndefined()
)
