// The named mutants that make routine work block the event loop or hold up a failover. Each reverts a fix.
import type { NamedMutant } from './mutant.ts'

export const BLOCKING_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'bl1',
    name: 'a segment roll fsyncs on the event loop',
    file: 'replica/replica-opener.ts',
    within: '#logOptions',
    text: 'logDir.fsyncQueue',
    replacement: 'undefined'
  },
  {
    id: 'bl2',
    name: 'only the controller creates the replicas of a new topic off the event loop',
    file: 'replica/new-partitions.ts',
    within: 'createPartitionDirectories',
    text: 'isr.includes(nodeId)',
    replacement: 'false'
  },
  {
    id: 'bl3',
    name: 'the logs of a deleted topic are fsynced on the event loop',
    file: 'replica/retained-replicas.ts',
    within: 'retain',
    text: 'logs.length > 0',
    replacement: 'false'
  },
  {
    id: 'bl4',
    name: 'a broker applies a failover only after it has created or deleted a topic',
    file: 'metadata/publisher.ts',
    within: 'start',
    text: 'onLaterChange?.(applyRolesEarly)',
    replacement: ''
  },
  {
    id: 'bl5',
    name: 'the controller fences a broker only after it has created or deleted its own replicas',
    file: 'controller/command-queue.ts',
    within: '#execute',
    text: 'await this.#propose(records)',
    replacement: 'await this.#propose(records).then(() => store.applied())'
  },
  {
    id: 'bl6',
    name: "a broker does not outlast a scanner's hold on a file that it has just written",
    file: 'server/wiring/held-file-policy.ts',
    within: '#mayBeScanned',
    text: '!isNew',
    replacement: 'true',
    cluster: ['held-files', 'crashes', 'delete-records']
  }
]
