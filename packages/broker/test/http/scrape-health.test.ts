import { expect, onTestFinished, test } from 'vitest'
import { startServer } from './running-server.ts'

test('a scrape does not wait for the test write, and a later one reports a slow or failed write', async () => {
  const { url, disk, clock, server } = await startServer()
  onTestFinished(() => server.stop(0))
  const storageStatus = async (): Promise<string | undefined> => {
    clock.advance(15_000)
    const text = await (await fetch(`${url}/metrics`)).text()
    return /^streambus_health_check_status\{.*"storage".*\} (\S+)/m.exec(text)?.[1]
  }
  const okStatus = await storageStatus()
  disk.failAlways('sync', { code: 'EIO', path: '.health' })
  const endStall = disk.stallSyncs('.health')
  expect(await storageStatus()).toBe(okStatus)
  const slowStatus = await storageStatus()
  endStall()
  expect(new Set([okStatus, slowStatus, await storageStatus()]).size).toBe(3)
})
