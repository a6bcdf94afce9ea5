import { ManualClock } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ActiveReplicas } from '../../src/replica/active-replicas.ts'

const step = fc.record({
  kind: fc.constantFrom('add', 'settle', 'remove', 'addAll', 'wait'),
  id: fc.nat(3),
  list: fc.nat(1)
})

test('a worklist has the open replicas that changed since it settled them, and all of them every five minutes', async () => {
  const property = fc.property(fc.array(step, { maxLength: 60 }), steps => {
    const clock = new ManualClock()
    const replicas = [0, 1, 2, 3].map(id => ({ id }))
    const open = new Set(replicas)
    const active = new ActiveReplicas(clock, () => open)
    const lists = [active.worklist(), active.worklist()]
    const models = lists.map(() => new Set(replicas))
    for (const { kind, id, list } of steps) {
      const replica = replicas[id] as { id: number }
      if (kind === 'add') active.add(replica)
      else if (kind === 'settle') lists[list]?.settle(replica)
      else if (kind === 'addAll') lists[list]?.addAll()
      else if (kind === 'wait') clock.advance(300_000)
      else if (open.delete(replica)) active.remove(replica)
      for (const [index, model] of models.entries()) {
        if (kind === 'add') model.add(replica)
        if (kind === 'settle' && index === list) model.delete(replica)
        if (kind === 'wait' || (kind === 'addAll' && index === list)) for (const each of open) model.add(each)
        expect(new Set(lists[index])).toEqual(new Set([...model].filter(each => open.has(each))))
      }
    }
  })
  await fc.assert(property, { seed: 1, numRuns: 300 })
})

test('a frequent check sweeps many replicas over several runs, and omits those that are closed meanwhile', () => {
  const clock = new ManualClock()
  const replicas = Array.from({ length: 1_000 }, (_, id) => ({ id }))
  const active = new ActiveReplicas(clock, () => replicas)
  const list = active.worklist()
  const run = (afterMs: number): number => {
    clock.advance(afterMs)
    const listed = [...list]
    for (const replica of listed) list.settle(replica)
    return listed.length
  }
  expect([run(299_750), run(250)]).toEqual([1_000, 125])
  active.remove(replicas[999] as { id: number })
  expect([run(1_000), run(1_000), run(1_000)]).toEqual([500, 374, 0])
})
