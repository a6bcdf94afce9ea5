import { describe, expect, test } from 'vitest'
import { bigAnnouncements, scarceDescriptors } from './scenarios.ts'

// A scenario rejects if a request of the well-behaved client times out. `npm run test:long chaos` checks its latency.
describe('hostile clients', () => {
  test('200 connections that announce 90 MB each do not starve the others', async () => {
    const outcome = await bigAnnouncements({ connections: 200, sentBytes: 64 * 1024, watchMs: 1000 })
    expect(outcome).toMatchObject({ isAlive: true, servesNewcomers: true })
    // The clients sent 12.5 MiB, but their frame lengths total 17 GiB.
    expect(outcome.residentGrowthBytes).toBeLessThan(128 * 2 ** 20)
  })

  test('400 connections at a limit of 256 descriptors: connected clients are still served', async () => {
    const outcome = await scarceDescriptors({ descriptors: 256, connections: 400, watchMs: 1000 })
    expect(outcome).toMatchObject({ isAlive: true, servesNewcomers: true })
    expect(outcome.keptConnections).toBeLessThan(256)
  })
})
