// Makes the running brokers of a simulated cluster take a metadata snapshot.
import type { SimCluster } from './sim-cluster.ts'

/** Commits records that change nothing, until the log is long enough for a snapshot. */
export async function forceSnapshot(cluster: SimCluster): Promise<void> {
  const quorums = cluster.ids.flatMap(id => cluster.machine(id).running?.quorum ?? [])
  const leader = () => quorums.find(({ status }) => status.role === 'leader')
  await cluster.until(() => (leader() === undefined ? 'there is no active controller' : null))
  const before = leader()?.status.lastIndex ?? 0
  const record = { type: 'config', resource: 'group', name: 'x'.repeat(300_000), key: 'k', value: null } as const
  for (let count = 0; count < 4; count++) await leader()?.propose([record])
  await cluster.until(() => (quorums.every(({ status }) => status.snapshotIndex > before) ? null : 'no snapshot'))
}
