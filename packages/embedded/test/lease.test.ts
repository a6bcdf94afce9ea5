import { once } from 'node:events'
import net from 'node:net'
import fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Leases, takeLease } from '../src/lease.ts'

/** A broker's lease server runs until its process exits, so the test closes it. */
async function listen() {
  const createServer = vi.spyOn(net, 'createServer')
  const leases = new Leases()
  const address = await leases.listen()
  const server: net.Server = createServer.mock.results.at(-1)?.value
  const sockets: net.Socket[] = []
  server.on('connection', socket => sockets.push(socket))
  const exit = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  onTestFinished(exit)
  return { leases, address, exit }
}

test('the last lease ends only when the broker exits, and no lease is granted during the shutdown', async () => {
  const { leases, address, exit } = await listen()
  const [first, last] = [await takeLease(address), await takeLease(address)]
  first?.release()
  await first?.ended
  expect(leases.unused.aborted).toBe(false)
  const onEnded = vi.fn<() => void>()
  const ended = last?.ended.then(onEnded)
  last?.release()
  await once(leases.unused, 'abort')
  expect(await takeLease(address)).toBeNull()
  expect(onEnded).not.toHaveBeenCalled()
  exit()
  await ended
  expect(await takeLease(address)).toBeNull()
})

test('other bytes get no lease, and do not end one', async () => {
  const { leases, address } = await listen()
  await takeLease(address)
  const getsNoResponse = async (bytes: Uint8Array): Promise<void> => {
    expect(await net.connect(address.port, '127.0.0.1').end(bytes).toArray()).toEqual([])
  }
  await fc.assert(fc.asyncProperty(fc.uint8Array({ maxLength: 40, size: 'max' }), getsNoResponse), { numRuns: 50 })
  await getsNoResponse(Buffer.from(`${address.applicationSecret}0`))
  expect(leases.unused.aborted).toBe(false)
})

test("an application trusts no server that lacks the broker's secret", async () => {
  const { address } = await listen()
  expect(await takeLease({ ...address, brokerSecret: address.applicationSecret })).toBeNull()
})
