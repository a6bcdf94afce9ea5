// A broker with data compares its cluster id with those of its seeds, which may be slow or down.
import { nodeClock, nodePrng } from '@streambus/base/node'
import { plainSockets, TcpTransport } from '@streambus/raft/network'
import { ManualClock, MemoryDisk, startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { identified, loadConfig, SILENT_LOG } from '../../../src/index.ts'

const OWN = { 'log.dirs': '/data', 'cluster.listener': '127.0.0.1:0' }

/** Restarts a single broker with two seeds of another cluster. A seed's handshake is held until `respond`. */
async function restartWithForeignSeeds({ isOnlyVoter }: { readonly isOnlyVoter: boolean }) {
  const disk = new MemoryDisk()
  await (await startBroker({ disk, config: OWN })).stop()
  if (!isOnlyVoter) disk.unlink('/data/__cluster_metadata/log.copy')
  const seeds = await Promise.all([startSeed('1-a'), startSeed('2-b')])
  const plain = plainSockets()
  const held: ReturnType<typeof plain.dial>[] = []
  const dial = (address: string) => {
    const socket = plain.dial(address)
    socket.cork()
    held.push(socket)
    onTestFinished(() => void socket.destroy())
    return socket
  }
  const warnings: string[] = []
  const log = () => ({ ...SILENT_LOG, warn: (message: string) => void warnings.push(message) })
  const clock = new ManualClock()
  const config = await loadConfig({ flags: { ...OWN, 'cluster.join': seeds.join() } })
  const outcome = identified(config, { disk, clock, prng: nodePrng, log, sockets: { ...plain, dial } }).then(
    () => 'started',
    (error: Error) => error.message
  )
  await expect.poll(() => held.length).toBe(2)
  return { clock, outcome, warnings, respond: (index: number) => held[index]?.uncork() }
}

function startSeed(id: string): Promise<string> {
  const events = { isNew: () => false, receive() {}, connected() {}, gone() {} }
  const identity = { cluster: 'other', id, incarnation: id }
  const seed = new TcpTransport({ ...identity, ...events, clock: nodeClock, sockets: plainSockets() })
  onTestFinished(() => seed.close())
  return seed.listen('127.0.0.1:0')
}

test('the only voter waits for a slow seed, and a silent seed does not hide that response', async () => {
  const { clock, outcome, respond } = await restartWithForeignSeeds({ isOnlyVoter: true })
  clock.advance(2_000)
  respond(1)
  expect(await outcome).toContain('belongs to cluster other: to join it, start on an empty log.dirs')
})

test.each([
  { isOnlyVoter: true, waitMs: 3_000 },
  { isOnlyVoter: false, waitMs: 500 }
])('a broker starts after $waitMs ms without a response, and logs a later mismatch', async each => {
  const { clock, outcome, respond, warnings } = await restartWithForeignSeeds(each)
  clock.advance(each.waitMs)
  expect(await outcome).toBe('started')
  respond(0)
  await expect.poll(() => warnings).toEqual([expect.stringContaining('belongs to cluster other')])
})
