// The active controller must not promote a learner whose failure it has not noticed yet.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

test.each(['kill', 'power'] as const)('a learner that fails (%s) just before a broker joins is not promoted', how =>
  withSimCluster({ brokers: 2 }, async cluster => {
    await cluster.stop(how, 2)
    cluster.start(cluster.addMachine())
    await cluster.sleep(20_000)
    expect([cluster.controllerId, cluster.voterIds]).toEqual([1, [1]])
    cluster.start(2)
    await cluster.healed()
    expect(cluster.voterIds).toHaveLength(3)
  })
)
