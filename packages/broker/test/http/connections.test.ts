import { EventEmitter, once } from 'node:events'
import net from 'node:net'
import { ConnectionBudget } from '@streambus/base/budget'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { AdminConnections } from '../../src/http/connections.ts'
import { heldRoute, startServer } from './running-server.ts'

class FakeSocket extends EventEmitter {
  isDestroyed = false
  readonly id: number

  constructor(id: number) {
    super()
    this.id = id
  }

  destroy(): void {
    this.isDestroyed = true
  }
}

type Step = { readonly kind: 'add' } | { readonly kind: 'began' | 'ended' | 'closed'; readonly at: number }

describe('AdminConnections', () => {
  it('shares a budget with other ports, whose idle connections it replaces, and keeps its reserve', () => {
    const budget = new ConnectionBudget(3)
    const [admin, gateway] = [new AdminConnections(10, budget, 1), new AdminConnections(10, budget, 0)]
    const sockets = Array.from({ length: 7 }, (_, id) => new FakeSocket(id))
    const reportedIds: number[] = []
    const add = (port: AdminConnections, id: number, isBusy: boolean) => {
      if (port.add(sockets[id] as unknown as net.Socket)) reportedIds.push(id)
      if (isBusy) port.requestStarted(sockets[id] as unknown as net.Socket)
    }
    for (const id of [0, 1, 2]) add(gateway, id, id !== 1)
    add(admin, 3, false)
    add(gateway, 4, true)
    add(gateway, 5, true)
    expect([budget.makeRoom(), gateway.countMax, admin.countMax]).toEqual([false, 3, 1])
    add(admin, 6, false)
    expect(sockets.filter(({ isDestroyed }) => isDestroyed).map(({ id }) => id)).toEqual([1, 3, 5])
    expect(reportedIds).toEqual([4, 5, 6])
  })

  it('evicts the least recently used idle connection, or else the new one, like a reference model', async () => {
    const at = fc.nat({ max: 5 })
    const step: fc.Arbitrary<Step> = fc.oneof(
      fc.constant({ kind: 'add' as const }),
      fc.record({ kind: fc.constantFrom('began' as const, 'ended' as const, 'closed' as const), at })
    )
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 1, max: 4 }), (steps, max) => {
        const connections = new AdminConnections(max, new ConnectionBudget(100), 0)
        let model: { socket: FakeSocket; busy: number }[] = []
        const all: FakeSocket[] = []
        for (const each of steps) {
          if (each.kind === 'add') {
            const socket = new FakeSocket(all.length)
            all.push(socket)
            const isFull = model.length >= max
            expect(connections.add(socket as unknown as net.Socket)).toBe(isFull)
            const victim = isFull ? model.find(({ busy }) => busy === 0) : undefined
            model = model.filter(one => one !== victim)
            if (!isFull || victim !== undefined) model.push({ socket, busy: 0 })
            continue
          }
          const one = model[each.at]
          if (one === undefined) continue
          const socket = one.socket as unknown as net.Socket
          if (each.kind === 'closed') {
            one.socket.emit('close')
            one.socket.destroy()
            model = model.filter(other => other !== one)
          } else if (each.kind === 'began') {
            one.busy++
            connections.requestStarted(socket)
          } else if (one.busy > 0) {
            one.busy--
            connections.requestEnded(socket)
            model = [...model.filter(other => other !== one), one]
          }
        }
        const open = all.filter(({ isDestroyed }) => !isDestroyed).map(({ id }) => id)
        expect(open).toEqual(model.map(({ socket }) => socket.id).sort((a, b) => a - b))
        expect(connections.count).toBe(model.length)
      })
    )
  })
})

async function idleConnections(port: number, count: number): Promise<net.Socket[]> {
  const sockets = Array.from({ length: count }, () => net.connect({ port, host: '127.0.0.1', allowHalfOpen: true }))
  for (const socket of sockets) socket.on('error', () => {})
  await Promise.all(sockets.map(socket => once(socket, 'connect')))
  return sockets
}

describe('idle connections', () => {
  it('beyond the limit do not block the liveness probe, and are logged', async () => {
    const admin = await startServer()
    const sockets = await idleConnections(admin.port, 400)
    const response = await fetch(`${admin.url}/health/live`)
    expect(response.status).toBe(200)
    expect(admin.lines.filter(({ fields }) => fields['event'] === 'admin_connections_full').length).toBeGreaterThan(0)
    // The limit is 256 connections, and the probe takes one of them.
    expect(admin.metrics.cells.httpRateLimited.child('connections').value).toBe(400 - 256 + 1)
    for (const socket of sockets) socket.destroy()
    await admin.server.stop(0)
  })

  it('do not evict connections that wait for a response', async () => {
    const { held, release } = heldRoute()
    const admin = await startServer([held], [], 0, { limits: { connections: 4 } })
    const waiting = fetch(`${admin.url}/held`)
    await expect.poll(() => admin.metrics.cells.httpRequestsInFlight.value).toBe(1)
    const sockets = await idleConnections(admin.port, 20)
    expect((await fetch(`${admin.url}/health/live`)).status).toBe(200)
    release()
    expect((await waiting).status).toBe(200)
    for (const socket of sockets) socket.destroy()
    await admin.server.stop(0)
  })

  it('nor do requests beyond the in-flight limit, which are rejected and counted', async () => {
    const { held, release } = heldRoute()
    const admin = await startServer([held], [], 0, { limits: { inFlight: 1 } })
    const waiting = fetch(`${admin.url}/held`)
    await expect.poll(() => admin.metrics.cells.httpRequestsInFlight.value).toBe(1)
    expect((await fetch(`${admin.url}/held`)).status).toBe(503)
    expect(admin.metrics.cells.httpRateLimited.child('requests').value).toBe(1)
    release()
    expect((await waiting).status).toBe(200)
    await admin.server.stop(0)
  })

  it.each([
    ['nothing', ''],
    ['half of their headers', 'GET / HTTP/1.1\r\nHost: x\r\n']
  ])('that send %s get a 408 in time and are closed, even if the client stays connected', async (_, bytes) => {
    const admin = await startServer([], [], 0, { limits: { headersMs: 100, checkMs: 20 } })
    const [socket] = await idleConnections(admin.port, 1)
    if (bytes !== '') socket?.write(bytes)
    let received = ''
    socket?.on('data', chunk => (received += String(chunk)))
    const { cells } = admin.metrics
    await expect.poll(() => received).toMatch(/^HTTP\/1\.1 408 Request Timeout/)
    // The server does not wait for the client to close its side.
    await expect.poll(() => admin.server.connectionCount).toBe(0)
    expect(cells.httpRequestsInFlight.value).toBe(0)
    socket?.destroy()
    await admin.server.stop(0)
  })
})
