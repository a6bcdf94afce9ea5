import { resolve } from 'node:path'
import { DiskError } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'
import { ManualClock, MemoryDisk, SeededPrng, startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { SILENT_LOG } from '../../../src/observability/logs/log.ts'
import { diskFailure } from '../../../src/replica/log-dirs/disk-failure.ts'
import { identified } from '../../../src/server/startup/identity.ts'
import { claimLogDirs } from '../../../src/server/startup/open-directories.ts'

const errorAt = (path: string, code = 'EIO'): DiskError => new DiskError({ code, operation: 'write', path })

test('a fatal disk error names its log directory and the remedy', () => {
  const logDirs = ['/d1', '/d10', '/d10/inner']
  expect(diskFailure(errorAt('/d10/t-0/0.log'), logDirs)?.logDir).toBe(resolve('/d10'))
  expect(diskFailure(errorAt('/d10/inner'), logDirs)?.logDir).toBe(resolve('/d10/inner'))
  expect(diskFailure(errorAt('/d1/x'), logDirs)?.message).toMatch(
    /d1 has failed \(EIO\).*remove this one from log.dirs/
  )
  expect(diskFailure(errorAt('/d1/x'), ['/d1'])?.message).toMatch(/check its disk \(dmesg\) and restart$/)
  expect(diskFailure(errorAt('/d1/x', 'ENOSPC'), logDirs)?.message).toContain('free space')
  expect([diskFailure(errorAt('/etc/x'), logDirs), diskFailure(new Error('a bug'), logDirs)]).toEqual([null, null])
})

test.each(['open', 'read', 'write', 'sync'] as const)(
  'a restart with a disk that fails every %s uses the other one',
  async operation => {
    const disk = new MemoryDisk()
    const base = { disk, clock: new ManualClock(), prng: new SeededPrng(1) }
    const start = async (flags: Record<string, string>) => {
      const loaded = await loadConfig({ flags: { ...flags, 'cluster.discovery.ms': '0' } })
      const config = await identified(loaded, { ...base, log: () => SILENT_LOG })
      const opened: LogDirectory[] = []
      const claimed = await claimLogDirs({ ...base, ...config, log: SILENT_LOG, opened, onFatal() {} })
      for (const directory of opened) directory.release()
      return { ...claimed, nodeId: config.values['node.id'] }
    }
    await start({ 'log.dirs': '/good,/bad', 'node.id': '7' })
    disk.failAlways(operation, { code: 'EIO', path: '/bad' })
    const { nodeId, directoryIds, failedDirectories } = await start({ 'log.dirs': '/bad,/good' })
    expect([nodeId, [...directoryIds.keys()]]).toEqual([7, ['/good']])
    expect(failedDirectories).toEqual([{ path: '/bad', error: expect.stringMatching(/\/bad cannot be used.*repair/) }])
  }
)

test.each(['write', 'sync'] as const)('after a crash, a broker runs without a disk that fails every %s', async kind => {
  const options = { disk: new MemoryDisk(), config: { 'log.dirs': '/good,/bad' } }
  await (await startBroker(options)).kill()
  options.disk.failAlways(kind, { code: 'EIO', path: '/bad' })
  const broker = await startBroker(options)
  onTestFinished(() => broker.kill())
  const health = await fetch(`${broker.adminUrl}/health?verbose=1`)
  expect([health.status, await health.text()]).toEqual([200, expect.stringContaining('/bad cannot be used')])
})
