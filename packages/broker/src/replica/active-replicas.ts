// Tells each periodic check which replicas have changed, so that idle partitions cost nothing.
import type { Clock } from '@streambus/base'

/** Each check visits all replicas this often, for what changes only with time. */
const SWEEP_MS = 300_000
/** A sweep is spread over the runs of a check, so that no run of a frequent check blocks the event loop. */
const SWEEP_STEP = { replicasPerMs: 0.5, replicasMin: 100 }

/** The replicas that one periodic check has to visit. */
export interface Worklist<Replica> extends Iterable<Replica> {
  /** Omits the replica until it changes again. */
  settle(replica: Replica): void
  /** Lists all replicas, after an event that concerns them all. */
  addAll(): void
}

/** A replica that changes enters every worklist, and stays in each until that check has nothing more to do for it. */
export class ActiveReplicas<Replica extends object> {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #all: () => Iterable<Replica>
  readonly #lists: Set<Replica>[] = []
  readonly #removalListeners: ((replica: Replica) => void)[] = []
  /** The replicas that are in every list, so that an append to a busy partition costs one lookup. */
  readonly #listedEverywhere = new WeakSet<Replica>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, all: () => Iterable<Replica>) {
    this.#clock = clock
    this.#all = all
  }

  readonly add = (replica: Replica): void => {
    if (this.#listedEverywhere.has(replica)) return
    this.#listedEverywhere.add(replica)
    for (const list of this.#lists) list.add(replica)
  }

  /** Called when the replica is closed. Later changes of it are ignored. */
  remove(replica: Replica): void {
    this.#listedEverywhere.add(replica)
    for (const list of this.#lists) list.delete(replica)
    for (const onRemoved of this.#removalListeners) onRemoved(replica)
  }

  /** A new worklist, which begins with all replicas. `onRemoved` is called before a replica's log is closed. */
  worklist(onRemoved?: (replica: Replica) => void): Worklist<Replica> {
    if (onRemoved !== undefined) this.#removalListeners.push(onRemoved)
    const list = new Set(this.#all())
    let sweptMs = this.#clock.monotonicMs()
    let checkedMs = sweptMs
    let sweep: Iterator<Replica> | null = null
    const addAll = (): void => {
      sweptMs = this.#clock.monotonicMs()
      for (const replica of this.#all()) list.add(replica)
    }
    this.#lists.push(list)
    return {
      addAll,
      settle: replica => void (list.delete(replica) && this.#listedEverywhere.delete(replica)),
      [Symbol.iterator]: () => {
        const nowMs = this.#clock.monotonicMs()
        if (sweep === null && nowMs - sweptMs >= SWEEP_MS) {
          sweep = this.#all()[Symbol.iterator]()
          sweptMs = nowMs
        }
        if (sweep !== null && this.#continueSweep(sweep, list, nowMs - checkedMs)) sweep = null
        checkedMs = nowMs
        return list.values()
      }
    }
  }

  /** Returns true if the sweep is complete. */
  #continueSweep(sweep: Iterator<Replica>, list: Set<Replica>, elapsedMs: number): boolean {
    for (let count = Math.max(SWEEP_STEP.replicasMin, elapsedMs * SWEEP_STEP.replicasPerMs); count > 0; count--) {
      const next = sweep.next()
      if (next.done === true) return true
      // This also skips a replica that was closed after the sweep began.
      if (!this.#listedEverywhere.has(next.value)) list.add(next.value)
    }
    return false
  }
}
