import { once } from 'node:events'
import net from 'node:net'
import { nodeClock } from '@streambus/base/node'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Leases } from '../../src/broker/leases.ts'
import { connect, HEARTBEAT_MS, holdLease, type Lease, SILENCE_MS_MAX, send } from '../../src/lease.ts'
import { application } from '../fixtures.ts'

/** A broker's lease server runs until its process exits, so the test closes it. */
async function listen() {
  const createServer = vi.spyOn(net, 'createServer')
  const [leases, owner] = [new Leases(), application()]
  const address = await leases.listen(owner)
  const server: net.Server = createServer.mock.results.at(-1)?.value
  const sockets: net.Socket[] = []
  server.on('connection', socket => sockets.push(socket))
  const exit = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  onTestFinished(exit)
  const take = async (holder = owner) => {
    const log: string[] = []
    const listener = { application: holder, onLog: (text: string) => log.push(text) }
    return { ...((await holdLease((await connect(address)) as net.Socket, listener)) as Lease), log }
  }
  return { leases, address, exit, take }
}

test('the last lease ends only when the broker exits, and no lease is granted during the shutdown', async () => {
  const { leases, address, exit, take } = await listen()
  const [first, last] = [await take(), await take()]
  leases.spawnerLeft()
  first.release()
  await first.ended
  expect(leases.unused.aborted).toBe(false)
  const onEnded = vi.fn<() => void>()
  const ended = last.ended.then(onEnded)
  last.release()
  await once(leases.unused, 'abort')
  expect(await connect(address)).toBe('refused')
  expect(onEnded).not.toHaveBeenCalled()
  exit()
  await ended
  expect(await connect(address)).toBe('refused')
})

test("the spawner's lease replaces its IPC channel, which may close later", async () => {
  const { leases, take } = await listen()
  const lease = await take()
  lease.release()
  await Promise.race([lease.ended, once(leases.unused, 'abort')])
  expect(leases.unused.aborted).toBe(true)
})

test('the broker retires when only applications of another release remain', async () => {
  const { leases, exit, take } = await listen()
  const [own, other] = [await take(), await take(application({ version: '0.9.0' }))]
  leases.spawnerLeft()
  own.release()
  await once(leases.unused, 'abort')
  leases.writeLog(Buffer.from('stopping\n'))
  await expect.poll(() => other.log).toEqual(['stopping'])
  exit()
  expect(await other.ended).toBe('retired')
})

test('a successor ends all leases with a notice', async () => {
  const { leases, address, exit, take } = await listen()
  const holder = await take()
  send((await connect(address)) as net.Socket, { kind: 'hand-over' })
  await once(leases.unused, 'abort')
  exit()
  expect(await holder.ended).toBe('handed-over')
})

test('the log goes to the oldest application, also while that waits for the shutdown', async () => {
  const { leases, take } = await listen()
  const [first, second] = [await take(), await take()]
  leases.spawnerLeft()
  leases.writeLog(Buffer.from('één\n    at the stack\n'))
  first.release()
  await first.ended
  second.release()
  await once(leases.unused, 'abort')
  leases.writeLog(Buffer.from('two\n'))
  await expect.poll(() => [first.log, second.log]).toEqual([['één\n    at the stack'], ['two']])
})

test('the log does not pile up for an application that does not read', async () => {
  const { leases, take } = await listen()
  await take()
  const line = Buffer.from(`${'x'.repeat(10_000)}\n`)
  expect(() => Array.from({ length: 10_000 }, () => leases.writeLog(line))).toThrow('not being read')
})

test('a broker is hung after enough ticks in a row without a message', async () => {
  const { leases, take } = await listen()
  let tick = (): void => {}
  const timers = vi.spyOn(nodeClock, 'after').mockImplementation((_, run) => ((tick = run), { cancel() {} }))
  onTestFinished(() => timers.mockRestore())
  const holder = await take()
  const advance = (ms: number) => Array.from({ length: ms / HEARTBEAT_MS }, () => tick())
  for (const count of [1, 2]) {
    advance(SILENCE_MS_MAX - HEARTBEAT_MS)
    leases.writeLog(Buffer.from('alive\n'))
    await expect.poll(() => holder.log.length).toBe(count)
  }
  advance(SILENCE_MS_MAX)
  expect(await holder.ended).toBe('hung')
})

test('other bytes get no lease, and do not end one', async () => {
  const { leases, address, take } = await listen()
  await take()
  leases.spawnerLeft()
  const getsNoResponse = async (bytes: Uint8Array): Promise<void> => {
    expect(await net.connect(address.port, '127.0.0.1').end(bytes).toArray()).toEqual([])
  }
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 40, size: 'max' }), getsNoResponse), { numRuns: 50 })
  await getsNoResponse(Buffer.from(`${address.applicationSecret}0`))
  expect(leases.unused.aborted).toBe(false)
})

test("an application trusts no server that lacks the broker's secret", async () => {
  const { address } = await listen()
  expect(await connect({ ...address, brokerSecret: address.applicationSecret })).toBe('refused')
})
