// New brokers that look for their cluster on a simulated network. A broker that has found one only answers handshakes.
import { TcpTransport } from '@streambus/raft/network'
import { type ClusterBootstrapOptions, findCluster, parseNodeIdRequest } from '../cluster/parts.ts'
import { SimNetwork, uniformLatency } from '../kit/network.ts'
import { ProcessClock } from '../kit/process-clock.ts'
import { Random } from '../kit/random.ts'
import { SimTcp } from '../kit/tcp.ts'
import { Timeline } from '../kit/timeline.ts'

export type Settings = Pick<ClusterBootstrapOptions, 'seeds' | 'seedSetting' | 'mappedAddress'>

export const addressOf = (node: number): string => `n${node}:9093`

export class BootstrapWorld {
  /** Every cluster that was ever created. */
  readonly created: string[] = []
  /** The cluster of each broker that has one on its disk. */
  readonly clusters = new Map<number, string>()
  /** Why brokers exited. */
  readonly errors = new Map<number, string>()
  readonly timeline: Timeline
  readonly #random: Random
  readonly #tcp: SimTcp
  readonly #processClocks = new Map<number, ProcessClock>()

  constructor(seed: number, delayMsMax: number) {
    this.#random = new Random(seed)
    this.timeline = new Timeline(this.#random.fork('timeline'))
    this.#tcp = new SimTcp(
      new SimNetwork({
        timeline: this.timeline,
        random: this.#random.fork('wires'),
        faults: uniformLatency(delayMsMax)
      })
    )
  }

  /** Kills the broker first if it runs. */
  start(node: number, settings: Settings): void {
    const former = this.#processClocks.get(node)
    if (former !== undefined) {
      former.isOver = true
      this.#tcp.ended(`n${node}`, former, 'kill')
    }
    const life = new ProcessClock(this.timeline)
    this.#processClocks.set(node, life)
    this.#runBroker(node, life, settings).catch((error: Error) => this.errors.set(node, error.message))
  }

  /** `isDone` is checked after each event. */
  async run(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    do await new Promise(setImmediate)
    while (!isDone() && this.timeline.step(untilMs))
  }

  async #runBroker(node: number, clock: ProcessClock, settings: Settings): Promise<void> {
    const sockets = this.#tcp.socketsOf(`n${node}`, clock)
    const listen = addressOf(node)
    if (!this.clusters.has(node)) {
      const own = { clock, sockets, listen, prng: this.#random, nodeId: node, onWaiting() {}, checkCancelled() {} }
      const { clusterId } = await findCluster({ ...settings, ...own })
      if (clock.isOver) return
      const id = clusterId ?? `cluster-${this.created.length}`
      if (clusterId === null) this.created.push(id)
      this.clusters.set(node, id)
    }
    // The port is closed while the broker opens its log directories.
    await new Promise<void>(resolve => void clock.after(this.#random.below(500), resolve))
    const member = new TcpTransport({
      cluster: this.clusters.get(node) as string,
      id: String(node),
      incarnation: String(this.#random.u32()),
      clock,
      sockets,
      isNew: () => false,
      greeting: request => (parseNodeIdRequest(request) === null ? '' : JSON.stringify(parseNodeIdRequest(request))),
      receive() {},
      connected() {},
      gone() {}
    })
    await member.listen(listen)
  }
}
