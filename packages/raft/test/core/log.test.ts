import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Entry, Membership } from '../../src/core/entry.ts'
import { RaftLog } from '../../src/core/log.ts'

const FIRST: Membership = { voters: [{ id: 'first', address: '' }], learners: [] }

/** The reference model: a plain list of all entries, which is never compacted. */
interface Model {
  entries: Entry[]
  firstIndex: number
}

type Step =
  | { readonly do: 'append'; readonly termUp: number; readonly isMembership: boolean }
  | { readonly do: 'cut' | 'compact'; readonly share: number }

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ do: fc.constant('append' as const), termUp: fc.nat(1), isMembership: fc.boolean() })
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constantFrom('cut' as const, 'compact' as const),
      share: fc.double({ min: 0, max: 1, noNaN: true })
    })
  }
)

function membershipAt(model: Model, index: number): Membership {
  const found = model.entries.findLast(entry => entry.kind === 'membership' && entry.index <= index)
  return found?.kind === 'membership' ? found.membership : FIRST
}

function run(log: RaftLog, model: Model, what: Step): void {
  const lastIndex = model.entries.length
  if (what.do === 'append') {
    const position = { index: lastIndex + 1, term: (model.entries.at(-1)?.term ?? 0) + what.termUp }
    const membership = { voters: [{ id: `m${position.index}`, address: '' }], learners: [] }
    const entry: Entry = what.isMembership
      ? { kind: 'membership', membership, ...position }
      : { kind: 'command', command: new Uint8Array(position.index % 7), ...position }
    log.append(entry)
    model.entries.push(entry)
    return
  }
  const index = model.firstIndex + Math.floor(what.share * (lastIndex - model.firstIndex + 1))
  if (index > lastIndex) return
  if (what.do === 'cut') {
    log.truncateFrom(index)
    model.entries.length = index - 1
  } else {
    log.compactTo(index)
    model.firstIndex = index + 1
  }
}

test('the log behaves like a list with a compacted prefix', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), steps => {
      const log = new RaftLog({ index: 0, term: 0, membership: FIRST }, [])
      const model: Model = { entries: [], firstIndex: 1 }
      for (const what of steps) {
        run(log, model, what)
        const lastIndex = model.entries.length
        const kept = model.entries.slice(model.firstIndex - 1)
        expect([log.firstIndex, log.lastIndex]).toEqual([model.firstIndex, lastIndex])
        expect(log.slice(model.firstIndex, lastIndex + 1)).toEqual(kept)
        expect(log.membership).toEqual(membershipAt(model, lastIndex))
        expect(log.termAt(lastIndex + 1)).toBeNull()
        expect(log.termAt(model.firstIndex - 1)).toBe(model.entries[model.firstIndex - 2]?.term ?? 0)
        for (const { index, term } of kept) {
          expect(log.termAt(index)).toBe(term)
          expect(log.membershipAt(index)).toEqual(membershipAt(model, index))
        }
      }
    })
  )
})

test('a slice has as many entries as fit, and at least one', () => {
  const log = new RaftLog({ index: 0, term: 0, membership: FIRST }, [])
  for (let index = 1; index <= 5; index++) log.append({ kind: 'command', command: new Uint8Array(68), index, term: 1 })
  const countOf = (bytesMax: number): number => log.slice(1, 6, bytesMax).length
  expect([1, 100, 199, 200, 10_000].map(countOf)).toEqual([1, 1, 1, 2, 5])
  expect(log.sizeBytes).toBe(500)
})
