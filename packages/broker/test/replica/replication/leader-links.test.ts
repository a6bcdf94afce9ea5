import { once } from 'node:events'
import net from 'node:net'
import { BufferPool, type ReadInto } from '@streambus/base'
import { nodeClock } from '@streambus/base/node'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { TcpLeaderLink } from '../../../src/replica/replication/leader-links.ts'

test('a link that is closed while it connects sends no fetch', async () => {
  const broker = await startBroker({ memory: true })
  onTestFinished(() => broker.stop())
  const dial = async (into: ReadInto): Promise<net.Socket> => {
    const { hostname: host, port } = new URL(`tcp://${broker.bootstrap}`)
    const onread = { buffer: () => into.buffer(), callback: (count: number) => into.callback(count) }
    const socket = net.connect({ host, port: Number(port), onread })
    await once(socket, 'connect')
    return socket
  }
  const link = new TcpLeaderLink({ clock: nodeClock, pool: new BufferPool(1 << 20), dial })
  const fetched = link.fetch({ maxWaitMs: 0, minBytes: 1, topics: [] })
  link.close()
  await expect(fetched).rejects.toThrow('the link to the leader is closed')
})
