// How the active controller reaches a member whose address the metadata log does not have.
import { expect, test } from 'vitest'
import { startServing } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'

test('the first broker loses its metadata log before its address is recorded, and rejoins through a follower', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    await cluster.stop('power', ...cluster.ids)
    const path = `/data/__cluster_metadata/log/${'1'.padStart(20, '0')}.log`
    cluster.damage(1, { kind: 'truncate', path, sizeBytes: 100 })
    // Broker 2 is the first seed that broker 1 tries, and must not become the controller.
    await startServing(cluster, 3, 4, 5)
    await startServing(cluster, 2)
    expect(cluster.machine(3).running?.quorum.members[0]?.address).toBe('')
    await cluster.sleep(5_000)
    cluster.start(1)
    await cluster.healed()
  }))
