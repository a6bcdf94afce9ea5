// A gateway on a fake broker, whose clock, reads, appends and memory budget the tests control.
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { createClientBudget } from '@streambus/base/budget'
import { Gateway, type GatewayHost } from '@streambus/gateway'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import { expect, onTestFinished } from 'vitest'

export async function fakeBroker(limits: Parameters<typeof createClientBudget>[0] = {}) {
  const clock = new ManualClock()
  const batches: Buffer[] = []
  const counts = { reads: 0, readers: 0, disconnected: 0 }
  let appended = Promise.withResolvers<void>()
  const clientBudget = createClientBudget(limits)
  /** Appends wait for `released`. */
  const writes = { count: 0, released: Promise.resolve() }
  const leader = { epoch: 0 }
  const state = () => ({
    topicId: 'id',
    leaderEpoch: leader.epoch,
    logStartOffset: 0,
    lastStableOffset: batches.length
  })
  const host = {
    clock: { after: clock.after.bind(clock), monotonicMs: () => clock.monotonicMs(), wallMs: () => clock.wallMs() },
    partitions: {
      check: async () => null,
      async append() {
        writes.count++
        await writes.released
        return 0
      },
      async read({ fromOffset }: { fromOffset: number }) {
        counts.reads++
        return { ...state(), batches: batches[fromOffset], nextOffset: fromOffset + 1, uncommitted: [] }
      },
      async follow({ places, waitMs }: { places: { offset: number }[]; waitMs: number }) {
        if (waitMs > 0 && places[0]!.offset >= batches.length) await appended.promise
        return [state()]
      }
    },
    reporter: {
      responded() {},
      transferred() {},
      readersChanged: (count: number) => (counts.readers = count),
      slowReaderDisconnected: () => counts.disconnected++,
      failed: (error: unknown) => expect.unreachable(String(error))
    },
    ownHosts: [],
    unavailableReason: () => null,
    isIsolated: () => false,
    isLoginRequired: () => false,
    topic: (name: string) => ({
      name,
      id: 'id',
      partitionCount: name === 'wide' ? 257 : 1,
      batchBytesMax: 2 ** 20,
      hasLeader: () => true
    }),
    logIn: () => ({ principal: '', host: '', expiresMs: null }),
    call: () => ({
      isAllowed: () => true,
      isStillAllowed: () => true,
      charge: () => 0,
      sent() {},
      stored() {},
      end() {}
    })
  }
  const gateway = new Gateway(host as unknown as GatewayHost, { needsTls: false, connectionsMax: 112, clientBudget })
  const server = http.createServer((request, response) => void gateway.handle(request, response))
  server.on('checkContinue', (request, response) => void gateway.handle(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  function append(value: string, key = 'k') {
    const record = { key: Buffer.from(key), value: Buffer.from(value), timestamp: 0 }
    batches.push(new RecordBatchBuilder().append(record).build({ baseOffset: batches.length, codec: 'zstd' }))
    appended.resolve()
    appended = Promise.withResolvers()
  }
  return {
    ...clientBudget,
    clock,
    counts,
    leader,
    writes,
    append,
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/topics/t`
  }
}
