// Two simulated clusters on one clock, with a network link between their brokers that a script can cut.
import { type AlterMirrorRequest, alterMirrorApi, type Input } from '@streambus/protocol'
import { errorName, type TopicRef } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { SimCluster, type SimClusterOptions } from '../sim-cluster.ts'
import { remoteNameOf, World, type WorldOptions } from '../world.ts'

export const MIRROR = 'main'

export interface SimMirrorOptions extends WorldOptions {
  /** Each cluster has three brokers by default. */
  readonly source?: Partial<SimClusterOptions>
  readonly target?: Partial<SimClusterOptions>
}

export class SimMirror {
  readonly world: World
  readonly source: SimCluster
  readonly target: SimCluster

  constructor(options: SimMirrorOptions) {
    const { seed = 1 } = options
    this.world = new World(options)
    this.source = new SimCluster({ brokers: 3, seed, name: 'source', ...options.source }, this.world)
    this.target = new SimCluster({ brokers: 3, seed, name: 'target', ...options.target }, this.world)
  }

  run<T>(script: (sim: SimMirror) => Promise<T>): Promise<T> {
    return this.source.run(async () => {
      this.target.start(...this.target.ids)
      await this.target.healed()
      return script(this)
    })
  }

  other(cluster: SimCluster): SimCluster {
    return cluster === this.source ? this.target : this.source
  }

  /** Drops all packets between the brokers of the two clusters. Clients still reach both. */
  cutLink(): void {
    this.world.trace.add('the link between the clusters is cut')
    for (const cluster of [this.source, this.target])
      for (const id of this.other(cluster).ids) cluster.tcp.blockedHosts.add(remoteNameOf(id))
  }

  restoreLink(): void {
    this.world.trace.add('the link between the clusters is restored')
    for (const tcp of this.world.networks) tcp.blockedHosts.clear()
  }

  /** Creates a mirror at the target. By default its name is `MIRROR`, and it copies all topics. */
  async createMirror(definition: Partial<Input<AlterMirrorRequest>> = {}): Promise<void> {
    const request = { name: MIRROR, bootstrap: this.source.bootstrap, topics: '.*', ...definition }
    const { errorCode, errorMessage } = await this.target.send(alterMirrorApi, request)
    holds(errorCode === 0, 'REJECTED', () => `the mirror is rejected with ${errorName(errorCode)}: ${errorMessage}`)
  }

  /** Waits until `to` has committed all that the other cluster has committed. Resolves with the topic of `to`. */
  async caughtUp(name: string, to: SimCluster = this.target): Promise<TopicRef> {
    await to.until(() => this.lagProblem(name, to))
    return { name, id: to.image.topicByName(name)?.id ?? '' }
  }

  /** Why `to` has not caught up with a topic of the other cluster. Null if it has. */
  lagProblem(name: string, to: SimCluster = this.target): string | null {
    const [wanted, copied] = [highWatermarks(this.other(to), name), highWatermarks(to, name)]
    if (wanted.length > 0 && !wanted.includes(-1) && wanted.join() === copied.join()) return null
    const state = JSON.stringify(to.image.topicByName(name)?.mirror)
    return `${name} ends at [${wanted.join()}], and its copy at [${copied.join()}]: ${state}`
  }
}

/** -1 for a partition without a running leader. */
function highWatermarks(cluster: SimCluster, name: string): number[] {
  return (cluster.image.topicByName(name)?.partitions ?? []).map(
    ({ leader, index }) => cluster.machines.get(leader)?.running?.partitions.find(name, index)?.highWatermark ?? -1
  )
}
