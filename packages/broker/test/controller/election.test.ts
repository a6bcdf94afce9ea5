import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { alterPartition } from '../../src/controller/alter-partition.ts'
import type { ControllerEvent } from '../../src/controller/controller-reporter.ts'
import { elect, preferLeader, withMinInSync } from '../../src/controller/election.ts'
import { changeViolation } from '../../src/controller/partition-invariants.ts'
import { cancelReassignment, isReassigning, reassign } from '../../src/controller/reassignment.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../../src/metadata/min-in-sync.ts'

const BROKERS = [1, 2, 3, 4, 5]

const nodes = (minLength: number) => fc.uniqueArray(fc.constantFrom(...BROKERS), { minLength, maxLength: 3 })

const minimum = fc.constantFrom<MinInSyncSetting>(null, 1, 2, 3)

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ do: fc.constant('leave' as const), who: fc.constantFrom(...BROKERS) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('return' as const), who: fc.constantFrom(...BROKERS) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('catch-up' as const), who: fc.constantFrom(...BROKERS) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('lag' as const), who: fc.constantFrom(...BROKERS) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('commit' as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('move' as const), to: nodes(1) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('cancel' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('require' as const), min: minimum }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('prefer' as const) }) }
)

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

/** Models a partition and how many committed records each broker has. ISR members have all of them. */
class World {
  readonly available = new Set(BROKERS)
  readonly has = new Map(BROKERS.map(nodeId => [nodeId, 0]))
  committed = 0
  partition: PartitionImage
  readonly context

  constructor(replicas: readonly number[], minInSync: MinInSyncSetting) {
    this.context = { minInSync, isAvailable: (nodeId: number) => this.available.has(nodeId) }
    const [leader = -1] = replicas
    this.partition = { index: 0, leader, leaderEpoch: 0, partitionEpoch: 0, replicas, isr: replicas }
  }

  take(action: Step): void {
    const { context, available } = this
    switch (action.do) {
      case 'leave':
      case 'return':
        if (action.do === 'leave') available.delete(action.who)
        else available.add(action.who)
        return this.#become(elect(this.partition, context))
      case 'catch-up':
        return this.#alter([...this.partition.isr, action.who])
      case 'lag':
        return this.#alter(this.partition.isr.filter(nodeId => nodeId !== action.who))
      case 'commit':
        return this.#commit()
      case 'move':
        return this.#become(reassign(this.partition, action.to, context))
      case 'cancel':
        return this.#become(cancelReassignment(this.partition, context))
      case 'require':
        context.minInSync = action.min
        return this.#become(withMinInSync(this.partition, action.min))
      case 'prefer':
        return this.#become(preferLeader(this.partition, context))
    }
  }

  #alter(isr: readonly number[]): void {
    const { leader: nodeId, leaderEpoch, partitionEpoch } = this.partition
    if (nodeId === -1) return
    const proposal = { nodeId, leaderEpoch, partitionEpoch, isr: [...new Set(isr)] }
    const response = alterPartition(this.partition, proposal, this.context)
    if (typeof response !== 'string') for (const id of isr) this.has.set(id, this.committed)
    this.#become(response, 'alter_in_sync')
  }

  #commit(): void {
    const { leader, isr } = this.partition
    if (leader === -1 || isr.length < effectiveMinInSync(this.context.minInSync, this.partition)) return
    this.committed++
    for (const nodeId of isr) this.has.set(nodeId, this.committed)
  }

  #become(next: PartitionImage | string, event: ControllerEvent = 'reassign'): void {
    if (typeof next === 'string') return
    const before = this.partition
    this.partition = next
    const { leader, leaderEpoch, partitionEpoch, replicas, isr, eligible = [] } = next
    expect(changeViolation(before, next, { event, minInSync: this.context.minInSync })).toBeNull()
    expect([...isr, ...eligible].filter(nodeId => this.has.get(nodeId) === this.committed)).not.toEqual([])
    // A removed replica deletes its log.
    for (const nodeId of before.replicas) if (!replicas.includes(nodeId)) this.has.set(nodeId, 0)
    if (leader !== -1) {
      expect(isr).toContain(leader)
      expect(this.available).toContain(leader)
      expect(this.has.get(leader)).toBe(this.committed)
    }
    for (const nodeId of [...isr, ...eligible]) expect(replicas).toContain(nodeId)
    expect(eligible.filter(nodeId => isr.includes(nodeId))).toEqual([])
    expect(leaderEpoch > before.leaderEpoch).toBe(leader !== before.leader)
    expect(partitionEpoch > before.partitionEpoch).toBe(next !== before)
  }
}

test('whichever brokers fail and return, the leader is in the ISR, available and has all committed records', async () => {
  await fc.assert(
    fc.property(nodes(1), minimum, fc.array(step, { maxLength: 60, size: 'max' }), (replicas, min, steps) => {
      const world = new World(replicas, min)
      for (const action of steps) world.take(action)
      // When all brokers are back, the partition has a leader and a reassignment completes.
      for (const who of BROKERS) world.take({ do: 'return', who })
      expect(world.partition.leader).not.toBe(-1)
      for (const who of world.partition.replicas) world.take({ do: 'catch-up', who })
      expect(isReassigning(world.partition)).toBe(false)
      expect(new Set(world.partition.isr)).toEqual(new Set(world.partition.replicas))
    }),
    { numRuns: 500 }
  )
})
