// The Windows branches of the real disk, with the errors that libuv reports there injected into `fs`.
import fs from 'node:fs'
import { type TempDir, tempDir } from '@streambus/testkit'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { mayBeInUse, syncedDirectory, withFile } from '../../src/index.ts'
import { nodeDisk, supportsDirectoryFsync } from '../../src/node/index.ts'

const { platform } = process
const setPlatform = (value: string): unknown => Object.defineProperty(process, 'platform', { value })
const failing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}
let directory: TempDir

beforeEach(() => {
  directory = tempDir('windows')
  setPlatform('win32')
})

afterEach(() => {
  setPlatform(platform)
  vi.restoreAllMocks()
  directory.remove()
})

test('a directory is fsynced through a writable handle, and EPERM is an error only on other platforms', async () => {
  await syncedDirectory(nodeDisk, directory.path)
  const { openSync } = fs
  const open = vi.spyOn(fs, 'openSync').mockImplementation(() => openSync(directory.path, 'r'))
  vi.spyOn(fs, 'fsyncSync').mockImplementation(failing('EPERM'))
  expect(supportsDirectoryFsync(directory.path)).toBe(false)
  expect(open).toHaveBeenCalledWith(directory.path, 'r+')
  setPlatform('linux')
  expect(() => nodeDisk.syncDirectory(directory.path)).toThrow('EPERM')
})

test('a rename outlasts a virus scanner, and does not open the file that it replaces', () => {
  for (const name of ['a', 'b']) fs.writeFileSync(`${directory.path}/${name}`, name)
  const open = vi.spyOn(fs, 'openSync')
  vi.spyOn(fs, 'renameSync').mockImplementationOnce(failing('EBUSY')).mockImplementationOnce(failing('EPERM'))
  nodeDisk.rename(`${directory.path}/a`, `${directory.path}/b`)
  expect(open).not.toHaveBeenCalled()
  expect(fs.readFileSync(`${directory.path}/b`, 'utf8')).toBe('a')
})

test('a rename that this thread blocks with an open file is not retried', () => {
  nodeDisk.makeDirectory(`${directory.path}/t-0`)
  const file = nodeDisk.open(`${directory.path}/t-0/a.log`, { create: true })
  const rename = vi.spyOn(fs, 'renameSync').mockImplementation(failing('EPERM'))
  expect(() => nodeDisk.rename(`${directory.path}/t-0`, `${directory.path}/gone`)).toThrow('EPERM')
  expect(() => nodeDisk.rename(`${directory.path}/new`, file.path)).toThrow('EPERM')
  file.close()
  expect(rename).toHaveBeenCalledTimes(2)
})

test('a failed rename means that a file may be open only on Windows', () => {
  const file = nodeDisk.open(`${directory.path}/a`, { create: true })
  vi.spyOn(fs, 'renameSync').mockImplementation(failing('EPERM'))
  const rename = (): void => nodeDisk.rename(`${directory.path}/b`, file.path)
  expect(rename).toThrow(expect.toSatisfy(mayBeInUse))
  file.close()
  setPlatform('linux')
  expect(rename).toThrow(expect.toSatisfy((error: unknown) => !mayBeInUse(error)))
})

test('on other platforms, a directory that cannot be opened is an error, not a skipped fsync', () => {
  setPlatform('linux')
  const error = Object.assign(new Error('EINVAL'), { code: 'EINVAL', syscall: 'open' })
  vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw error
  })
  expect(() => nodeDisk.syncDirectory(directory.path)).toThrow('EINVAL')
})

test.each(['EPERM', 'EACCES', 'EBUSY'])(
  'a deletion that fails with %s is retried as long as the policy allows',
  code => {
    const waits: number[] = []
    const disk = nodeDisk.withHeldFileWait?.((_error, delayMs, waitedMs) => waitedMs < 7 && waits.push(delayMs) > 0)
    const unlink = vi.spyOn(fs, 'unlinkSync').mockImplementation(failing(code))
    expect(() => disk?.unlink(`${directory.path}/a`)).toThrow('another program has a file open')
    expect([waits, unlink.mock.calls.length]).toEqual([[1, 2, 4], 4])
  }
)

test('the policy learns of a file when it is created, and when it is closed after a write', () => {
  const [path, onWritten] = [`${directory.path}/a`, vi.fn<(path: string) => void>()]
  const disk = nodeDisk.withHeldFileWait?.(() => false, onWritten) ?? nodeDisk
  disk.open(path, { create: true }).close()
  withFile(disk, path, {}, file => file.sizeBytes())
  expect(onWritten.mock.calls).toEqual([[path]])
  withFile(disk, path, {}, file => file.write([Buffer.from('a')], 0))
  expect(onWritten.mock.calls).toEqual([[path], [path]])
})

test('a truncation outlasts a scanner that has mapped the file', () => {
  fs.writeFileSync(`${directory.path}/a`, 'abc')
  const file = nodeDisk.open(`${directory.path}/a`)
  vi.spyOn(fs, 'ftruncateSync').mockImplementationOnce(failing('UNKNOWN'))
  file.truncate(1)
  expect(file.sizeBytes()).toBe(1)
  file.close()
})

test('other errors are not retried', () => {
  const unlink = vi.spyOn(fs, 'unlinkSync').mockImplementation(failing('EIO'))
  expect(() => nodeDisk.unlink(`${directory.path}/a`)).toThrow(expect.not.toSatisfy(mayBeInUse))
  expect(unlink).toHaveBeenCalledTimes(1)
})

test.each(['EPERM', 'EBUSY', 'UNKNOWN'])('a write or fsync that fails with %s never counts as a held file', code => {
  const file = nodeDisk.open(`${directory.path}/a`, { create: true })
  const writeSync = vi.spyOn(fs, 'writeSync').mockImplementation(failing(code))
  vi.spyOn(fs, 'fdatasyncSync').mockImplementation(failing(code))
  const failure = expect.objectContaining({ code, mayBeInUse: false })
  expect(() => file.write([Buffer.from('a')], 0)).toThrow(failure)
  writeSync.mockRestore()
  expect(() => file.syncNow()).toThrow(failure)
  file.close()
})
