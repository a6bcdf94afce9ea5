import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { DelayedFetches, FetchWatchers } from '../../src/replica/fetch-watchers.ts'

test('FetchWatchers behaves as a Set, also when a watcher removes itself while it is woken', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'delete', 'wake'), fc.nat(3))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), steps => {
      const watchers = new FetchWatchers()
      const model = new Set<number>()
      const woken: number[] = []
      const all = [0, 1, 2, 3].map(id => ({
        wake() {
          woken.push(id)
          if (id % 2 === 0) return
          watchers.delete(this)
          model.delete(id)
        }
      }))
      for (const [action, id] of steps) {
        if (action === 'wake') {
          const expected = [...model].sort((a, b) => a - b)
          watchers.wakeAll()
          expect(woken.splice(0).sort((a, b) => a - b)).toEqual(expected)
        } else {
          watchers[action](all[id]!)
          model[action](id)
        }
        expect(watchers.size).toBe(model.size)
      }
    })
  )
})

test('DelayedFetches completes each remaining fetch once, also when a completion removes another fetch', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(7), { maxLength: 12 }), removals => {
      const fetches = new DelayedFetches()
      const waiting = new Set([0, 1, 2, 3, 4, 5, 6, 7])
      const remove = (id: number): void => {
        fetches.delete(entries[id]!)
        waiting.delete(id)
      }
      const entries = [...waiting].map(id =>
        fetches.add(() => {
          expect(waiting).toContain(id)
          remove(id)
          if (id === 2) remove(5)
        })
      )
      for (const id of removals) remove(id)
      expect(fetches.count).toBe(waiting.size)
      fetches.releaseAll()
      expect([fetches.count, waiting.size]).toEqual([0, 0])
    })
  )
})
