// A standby continues from the mirror records that format 10 has stored; see write-standby.ts.
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import { contents, promote } from '../sim/cluster/mirror/promotion-script.ts'
import type * as simulation from '../sim/cluster/mirror/sim-mirror.ts'
import { restoreDisks } from './sim-disks.ts'

const { SimMirror } = createRequire(import.meta.url)('../sim/cluster/mirror/sim-mirror.ts') as typeof simulation

test('a standby continues from the state that format 10 has stored', { timeout: 120_000 }, () => {
  const sim = new SimMirror({ seed: 2 })
  restoreDisks('standby-10.json.gz', sim.source, sim.target)
  return sim.run(async ({ target }) => {
    const other = { mirror: { state: 'promoted' }, rewinds: [[{ offset: 0 }]] }
    expect(target.image.topicByName('other')).toMatchObject(other)
    expect(target.image.mirrors.movedGroups.get('main')?.has('g')).toBe(true)
    const orders = { topic: await sim.caughtUp('orders'), index: 0 }
    expect(await promote(sim)).toMatchObject({ error: 'NONE' })
    await target.produce(orders, ['d'])
    expect(await contents(target, orders)).toBe('0:a 1:b 2:c 3:d')
  })
})
