// The broker processes of a cluster, and the disk and network faults that a scenario can inject into them.
import path from 'node:path'
import { type ClusterBroker, startCluster, tempDir } from '@streambus/testkit'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { mountTmpfs, reasonToSkip } from '../../faults/durability/mounts.ts'
import { Strace } from '../../faults/durability/strace.ts'
import { fill } from '../../faults/failover/disks.ts'
import { TestNetwork } from '../../faults/failover/network.ts'
import type { ClusterSpec } from './scenario.ts'

const NODE_IDS = [1, 2, 3, 4, 5]
const DISK_BYTES = 256 << 20
const TOOLS = {
  network: ['ip', 'nft', 'unshare', 'nsenter'],
  'full-disk': ['mount', 'umount'],
  'slow-disk': ['strace']
}
const CONFIG = {
  // The testkit changes these two defaults.
  'metrics.cache.ms': 1_000,
  'group.initial.rebalance.delay.ms': 3_000,
  'log.level': 'info',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
  'super.users': 'User:ANONYMOUS'
}

/** Returns why this machine cannot inject the faults, or null if it can. */
export function reasonToSkipFaults({ faults = [] }: ClusterSpec = {}): string | null {
  const tools = faults.flatMap(fault => TOOLS[fault])
  return tools.length === 0 ? null : reasonToSkip(tools, true)
}

export class Cluster {
  readonly cleanup: Cleanup
  /** A temporary directory. */
  readonly directory: string
  brokers: readonly ClusterBroker[] = []
  /** Null without the fault `network`. */
  network: TestNetwork | null = null
  #disks: readonly string[] = []
  #startMs = performance.now()
  readonly #isolatedIds = new Set<number>()

  constructor(cleanup: Cleanup) {
    const directory = tempDir('incidents')
    cleanup.add('files', () => directory.remove())
    this.cleanup = cleanup
    this.directory = directory.path
  }

  async start({ brokers = NODE_IDS.length, faults = [], config }: ClusterSpec = {}): Promise<void> {
    if (faults.includes('network')) this.network = await TestNetwork.create(NODE_IDS.length, this.cleanup)
    if (faults.includes('full-disk')) this.#disks = NODE_IDS.map(() => mountTmpfs(DISK_BYTES, this.cleanup))
    const cluster = await startCluster(brokers, {
      config: { ...CONFIG, ...config },
      own: nodeId => {
        const host = this.network?.host(nodeId) ?? '127.0.0.1'
        return {
          host,
          launcher: this.network?.launcher(nodeId) ?? [],
          dataDir: this.dataDir(nodeId),
          config: { listeners: `PLAINTEXT://${host}:0,SASL_PLAINTEXT://${host}:0` },
          onOutput: text => void process.stdout.write(text)
        }
      }
    })
    this.cleanup.add('brokers', () => cluster.kill())
    this.brokers = cluster.brokers
  }

  /** Call when the scenarios start. */
  resetClock(): void {
    this.#startMs = performance.now()
  }

  /** Seconds since the start of the scenarios. */
  now(): number {
    return Math.round(performance.now() - this.#startMs) / 1_000
  }

  /** Each broker's `host:port`, of the plaintext listener or of the SASL listener. */
  addresses(sasl = false): string[] {
    return this.brokers.map(({ bootstrap }) => bootstrap.split(',')[sasl ? 1 : 0] as string)
  }

  broker(nodeId: number): ClusterBroker {
    return this.brokers[nodeId - 1] as ClusterBroker
  }

  dataDir(nodeId: number): string {
    return path.join(this.#disks[nodeId - 1] ?? this.directory, `broker-${nodeId}`)
  }

  /** The brokers that are ready, and neither paused nor isolated. */
  liveBrokers(): ClusterBroker[] {
    return this.brokers.filter(({ agent, nodeId }) => agent !== null && !this.#isolatedIds.has(nodeId))
  }

  /** Drops all packets between this broker and the others. Clients and Prometheus still reach it. */
  isolate(nodeId: number): void {
    if (this.network === null) throw new Error("add 'network' to the scenario's cluster.faults")
    const others = NODE_IDS.filter(id => id !== nodeId)
    this.network.cut([...others.map(to => ({ from: nodeId, to })), ...others.map(from => ({ from, to: nodeId }))])
    this.#isolatedIds.add(nodeId)
  }

  /** Fills the broker's disk, and keeps it full. Returns a function that stops refilling it. */
  fillDisk(nodeId: number): () => Promise<void> {
    const disk = this.#disks[nodeId - 1]
    if (disk === undefined) throw new Error("add 'full-disk' to the scenario's cluster.faults")
    const timer = setInterval(() => fill(path.join(disk, 'filler')), 500)
    return this.cleanup.add('disk filler', () => clearInterval(timer))
  }

  /** Delays each fsync of the broker's logs. Returns a function that ends the fault. */
  async slowDisk(nodeId: number, delayMs: number): Promise<() => Promise<void>> {
    const injection = { call: 'fdatasync', how: `delay_exit=${delayMs * 1_000}` } as const
    const strace = await Strace.attach(
      this.broker(nodeId).pid as number,
      path.join(this.directory, 'traces'),
      injection
    )
    return this.cleanup.add('strace', () => strace.end())
  }
}
