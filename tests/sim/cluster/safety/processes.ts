// Stops, pauses and starts brokers: the events of the features `crashes`, `blackouts`, `pauses` and `old-version`.
import type { StopKind } from '../sim-cluster.ts'
import { type Context, drawVictim, type Scene, type Step, shuffled } from './context.ts'

const STOP_KINDS: readonly StopKind[] = ['graceful', 'kill', 'power']
const SLOW_DISK_MS = 300

export class Processes {
  readonly #context: Context

  constructor(context: Context) {
    this.#context = context
  }

  /** Starts or resumes brokers. */
  start(...ids: readonly number[]): void {
    const { cluster } = this.#context
    for (const id of ids) {
      const hasLeft = this.#isSpared(id) && !cluster.image.brokers.has(id)
      if (!hasLeft || cluster.machines.get(id)?.life?.isPaused === true) cluster.start(id)
    }
  }

  async stop(ids: readonly number[], how = this.#context.random.pick(STOP_KINDS)): Promise<void> {
    const { cluster, plan, count } = this.#context
    const kind = how === 'power' && plan.mayForget ? 'kill' : how
    count(ids.length > 1 ? `stop of several (${kind})` : kind)
    await cluster.stop(kind, ...ids.filter(id => !this.#isSpared(id)))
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

  /** Gives the broker time to register and open its logs, unless it lacks a quorum. */
  async startAndWait(id: number): Promise<void> {
    const { cluster } = this.#context
    this.start(id)
    for (let left = 20; left > 0 && cluster.machines.get(id)?.isServing === false; left--) await cluster.sleep(100)
  }

  /** A broker that is leaving is spared: it would come back as a member after it has been unregistered. */
  #isSpared(id: number): boolean {
    return this.#context.cluster.machines.get(id)?.isLeaving !== false
  }
}

export function processSteps(scene: Scene): Step[] {
  const { cluster, random, processes, operator, count } = scene
  const restart = async (id: number): Promise<void> => {
    await processes.stop([id])
    await processes.startAndWait(id)
  }
  const upgrade = async (): Promise<void> => {
    const old = [...cluster.machines.values()].filter(({ maxVersion }) => maxVersion !== null)
    if (old.length === 0) return operator.raiseVersion()
    for (const machine of shuffled(random, old).slice(0, random.between(1, old.length))) {
      count('upgrade')
      machine.maxVersion = null
      await restart(machine.id)
    }
  }
  return [
    [3, null, () => startOne(scene)],
    [4, 'crashes', () => processes.stop([drawVictim(scene)])],
    [2, 'crashes', () => restart(drawVictim(scene))],
    [3, 'blackouts', () => blackout(scene)],
    [4, 'pauses', () => cluster.pause(drawVictim(scene))],
    [1, 'pauses', () => cluster.pause(cluster.controllerId ?? drawVictim(scene))],
    [1, 'pauses', () => void (cluster.diskMsMax = SLOW_DISK_MS)],
    [3, 'old-version', upgrade]
  ]
}

function startOne({ cluster, random, processes }: Scene): void {
  const down = [...cluster.machines.values()].filter(({ life }) => life?.isPaused !== false)
  if (down.length > 0) processes.start(random.pick(down).id)
}

/** All brokers stop. The partition's replicas may return much later than the others. */
export async function blackout({ cluster, random, processes, ledger }: Scene): Promise<void> {
  await processes.stopAll()
  const { replicas = [] } = cluster.partition(ledger) ?? {}
  processes.start(...cluster.ids.filter(id => !replicas.includes(id) || random.chance(0.6)))
  await cluster.sleep(random.pick([0, 1_500]))
}
