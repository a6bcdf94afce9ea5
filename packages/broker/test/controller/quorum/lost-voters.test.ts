import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { type LostVotersOptions, removedVoters, withoutLostVoters } from '../../../src/controller/quorum/lost-voters.ts'

const member = (id: string) => ({ id, address: `${id}:1` })
const snapshot = { index: 4, term: 2, membership: { voters: [member('1-a')], learners: [member('2-b')] } }

async function recoverAlone(lost: string[], voters = ['1-a']) {
  const membership = { voters: voters.map(member), learners: [member('2-b')] }
  const entries = [{ kind: 'membership', membership, index: 5, term: 3 } as const]
  const stored: LostVotersOptions['stored'] = { vote: { term: 6, vote: '1-a' }, snapshot, entries, recoverTo: null }
  const written: unknown[] = []
  const storage = {
    closeUnclean() {},
    recovered() {},
    write(write: unknown, durable: () => void) {
      written.push(write)
      queueMicrotask(durable)
    }
  }
  const disk = new MemoryDisk()
  disk.makeDirectory('/metadata')
  const next = await withoutLostVoters({
    disk,
    directory: '/metadata',
    storage,
    stored,
    own: member('2-b'),
    lost: new Set(lost)
  })
  return { next, stored, written }
}

test('a broker continues alone, in an unused term, when all other voters are lost', async () => {
  const { next, written } = await recoverAlone(['a', 'x'])
  const entry = { index: 6, term: 7, membership: { voters: [member('2-b')], learners: [] } }
  expect(next.entries).toMatchObject([{ index: 5 }, entry])
  expect(next.vote).toEqual({ term: 7, vote: null })
  expect(written).toMatchObject([{ vote: { term: 7 }, restart: null, entries: [entry] }])
})

test.each([
  ['nobody is lost', [], ['1-a']],
  ['one may come back', ['a'], ['1-a', '3-c']],
  ['it is alone already', ['a'], ['2-b']]
])('nothing changes when %s', async (_, lost, voters) => {
  const { next, stored, written } = await recoverAlone(lost, voters)
  expect([next, written]).toEqual([stored, []])
})

test('a crash during the membership write keeps the lost voters, and the next start removes them', async () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/metadata')
  const stored = { vote: { term: 6, vote: null }, snapshot, entries: [], recoverTo: null }
  const options = { disk, directory: '/metadata', stored, own: member('2-b') }
  // The process crashes before the write completes.
  void withoutLostVoters({
    ...options,
    storage: { closeUnclean() {}, recovered() {}, write() {} },
    lost: new Set(['a'])
  })
  expect(removedVoters(disk, '/metadata')).toEqual(['a'])

  const next = await withoutLostVoters({
    ...options,
    storage: { closeUnclean() {}, recovered() {}, write: (_, durable) => durable() },
    lost: new Set()
  })
  expect(next.entries).toMatchObject([{ membership: { voters: [member('2-b')] } }])
  expect(removedVoters(disk, '/metadata')).toEqual(['a'])
})
