// The named mutants that revert fixes of leadership, elections, compaction and the balancer (p).
import type { NamedMutant } from './mutant.ts'

export const REPLICA_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'p1',
    name: 'a leader whose log is offline keeps the partition',
    file: 'replica/replication/replica-repair.ts',
    within: 'tick',
    text: 'this.#hasSuccessor(leader.image)',
    replacement: 'false'
  },
  {
    id: 'p2',
    name: 'a replica trusts the delete horizon of a batch that it has copied',
    cluster: ['compaction'],
    file: 'replica/log-dirs/cleaner/cleaner.ts',
    within: '#runRound',
    text: 'logDir.firstDirtyOffsetOf(partition.topic, partition.index)',
    replacement: 'Number.POSITIVE_INFINITY'
  },
  {
    id: 'p3',
    name: 'an eligible log wins although another replica proves that it lacks committed records',
    file: 'controller/log-election.ts',
    within: 'withDisproved',
    text: 'disproved.length !== 1',
    replacement: 'true'
  },
  {
    id: 'p4',
    name: 'the balancer ignores free disk space',
    file: 'controller/balance/disk-space.ts',
    within: 'readSpace',
    text: "space === 'unsupported'",
    replacement: 'true'
  },
  {
    id: 'incomplete-1',
    name: 'a replica that cannot open a segment stays in the ISR',
    file: 'replica/faulty-replicas.ts',
    within: 'checkSegments',
    text: 'replica.isSoleReplica',
    replacement: 'true',
    cluster: ['open-errors']
  },
  {
    id: 'incomplete-2',
    name: 'retention deletes unfinished jobs',
    file: 'replica/bounds/bounds.ts',
    within: 'retentionEndOf',
    text: 'limits.keepsJobs',
    replacement: 'false',
    cluster: ['disk-pressure']
  },
  {
    id: 'p5',
    name: 'the balancer repeats a move that has filled a disk',
    file: 'controller/balance/balancer.ts',
    within: '#spareBytes',
    text: 'this.#holds.isHeld(nodeId)',
    replacement: 'false'
  }
]
