// Stops and starts brokers for the events of an episode.

import { shuffled } from '../../kit/random.ts'
import type { StopKind } from '../sim-cluster.ts'
import type { Context } from './context.ts'

const STOP_KINDS: readonly StopKind[] = ['graceful', 'kill', 'power']

interface ProcessContext extends Pick<Context, 'cluster' | 'random' | 'count'> {
  readonly plan: Pick<Context['plan'], 'mayLoseUnflushed'>
}

export class Processes {
  readonly #context: ProcessContext

  constructor(context: ProcessContext) {
    this.#context = context
  }

  /** Starts or resumes brokers. */
  start(...ids: readonly number[]): void {
    const { cluster } = this.#context
    for (const id of ids) {
      const hasLeft = this.#isLeaving(id) && !cluster.image.brokers.has(id)
      if (!hasLeft || cluster.machines.get(id)?.life?.isPaused === true) cluster.start(id)
    }
  }

  async stop(ids: readonly number[], how = this.#context.random.pick(STOP_KINDS)): Promise<void> {
    const { cluster, plan, count } = this.#context
    const kind = how === 'power' && plan.mayLoseUnflushed ? 'kill' : how
    count(ids.length > 1 ? `stop of several (${kind})` : kind)
    await cluster.stop(kind, ...ids.filter(id => !this.#isLeaving(id)))
  }

  async stopAll(): Promise<void> {
    const { cluster, random } = this.#context
    const how = random.pick(STOP_KINDS)
    if (random.chance(0.7)) return this.stop(cluster.ids, how)
    for (const id of shuffled(random, cluster.ids)) {
      await this.stop([id], how)
      await cluster.sleep(random.pick([0, 50]))
    }
  }

  async restart(id: number): Promise<void> {
    await this.stop([id])
    await this.startAndWait(id)
  }

  /** Gives the broker time to register and open its logs, unless it lacks a quorum. */
  async startAndWait(id: number): Promise<void> {
    const { cluster } = this.#context
    this.start(id)
    for (let left = 20; left > 0 && cluster.machines.get(id)?.isServing === false; left--) await cluster.sleep(100)
  }

  /** A decommissioned broker is not restarted, because it would register again after it has been unregistered. */
  #isLeaving(id: number): boolean {
    return this.#context.cluster.machines.get(id)?.isLeaving !== false
  }
}
