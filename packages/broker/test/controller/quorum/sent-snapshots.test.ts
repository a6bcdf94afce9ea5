import type { NodeMessage, SnapshotPiece } from '@streambus/raft/embedded'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { MemberNetwork } from '../../../src/controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../../../src/controller/quorum/metadata-store.ts'
import { SnapshotTransferTracker } from '../../../src/controller/quorum/quorum-watch.ts'
import { yieldToEventLoop } from '../../completed.ts'
import { openQuorum } from '../harness.ts'

test('a snapshot transfer is reported after its last chunk, with its duration and size', async () => {
  const disk = new MemoryDisk()
  const clock = new ManualClock()
  disk.makeDirectory('/data')
  disk.syncDirectory('/')
  const seen: unknown[][] = []
  const responses: NodeMessage[] = []
  let listener: Parameters<MemberNetwork['attach']>[0] | null = null
  const quorum = openQuorum(disk, clock, {
    network: {
      address: 'h:1',
      attach: attached => void (listener = attached),
      send: message => void responses.push(message),
      follow() {}
    },
    quorumReporter: {
      elected() {},
      electionLost() {},
      leaderChanged() {},
      quorumLost() {},
      quorumRestored() {},
      snapshot: (...of) => void seen.push(of),
      snapshotFailed: error => expect.fail(`${error}`)
    }
  })
  await quorum.start({ follower: new MetadataStore(clock), decider: { onLeading() {}, onDeposed() {} } })
  // Writes enough for two snapshots, because the log keeps all entries until the second.
  const value = 'x'.repeat(50_000)
  for (let i = 0; i < 50; i++) {
    await quorum.propose([{ type: 'config', resource: 'group', name: 'g', key: `k${i % 3}`, value }])
  }
  await yieldToEventLoop()
  const written = seen.splice(0).filter(([op]) => op === 'write')
  const { snapshotIndex: index, term } = quorum.status
  const request = { kind: 'snapshot-request', snapshot: { index, term }, piece: 0 } as const
  ;(listener as unknown as Parameters<MemberNetwork['attach']>[0]).receive({ from: '2-d', to: '1-d', body: request })
  await yieldToEventLoop()
  expect(responses).toMatchObject([{ to: '2-d', body: { kind: 'snapshot-piece', piece: 0, pieceCount: 1 } }])
  expect(seen).toEqual([['send', 0, written.at(-1)?.[2]]])
})

test('retransmitted chunks count once, and each member is counted separately', () => {
  const clock = new ManualClock()
  const seen: unknown[] = []
  const sent = new SnapshotTransferTracker(clock, (...of) => void seen.push(of))
  const send = (to: string, piece: number, index = 5) => {
    clock.advance(10)
    const bytes = new Uint8Array(100)
    const message: SnapshotPiece = { kind: 'snapshot-piece', snapshot: { index, term: 1 }, piece, pieceCount: 3, bytes }
    sent.onChunkSent(to, message)
  }
  for (const piece of [0, 1, 1]) send('2-a', piece)
  send('3-b', 2)
  expect(seen.splice(0), 'the first pieces came from another leader').toEqual([[0, 100]])
  for (const piece of [2, 2]) send('2-a', piece)
  expect(seen.splice(0)).toEqual([[40, 300]])
  for (const piece of [0, 1, 2]) send('2-a', piece, 9)
  expect(seen).toEqual([[20, 300]])
})
