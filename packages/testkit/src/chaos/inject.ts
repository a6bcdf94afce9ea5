// Counts the client requests of one run, and injects each fault of a schedule at its request.
import { nodeClock } from '@streambus/base/node'
import { waitAtMost } from '@streambus/base/scheduling'
import type { Controls } from '../controls.ts'
import type { RuleAction } from '../faults/fault-state.ts'
import type { LoggedRequest } from '../faults/types.ts'
import type { ChaosFault } from './schedule.ts'

/**
 * A request waits for the cluster change that it triggers, so that it sees the effect in every run. The wait is
 * limited, because a KIP-848 rebalance needs the heartbeat that is waiting.
 */
const HOLD_MS_MAX = 500

export class Injector {
  /** The faults injected so far, in request order. */
  readonly injected: ChaosFault[] = []
  /** The user's crash hook. */
  restart: (() => unknown) | null = null
  readonly #target: Controls
  readonly #due: Map<string, ChaosFault>
  readonly #fail: (error: unknown) => void
  readonly #counts = new Map<string, number>()
  readonly #changes: Promise<void>[] = []
  #restarting: Promise<unknown> | null = null

  /** `fail` receives an error of the crash hook. */
  constructor(target: Controls, schedule: readonly ChaosFault[], fail: (error: unknown) => void) {
    this.#target = target
    this.#due = new Map(schedule.map(fault => [`${fault.api} ${fault.nth}`, fault]))
    this.#fail = fail
  }

  start(): Promise<void> {
    return this.#target.rig.faults.intercept(request => this.#onRequest(request))
  }

  /** Injects no further fault, and waits for the crash hook, which may be starting clients. */
  async stop(): Promise<void> {
    this.#due.clear()
    await this.#restarting
  }

  /** Resolves when no cluster change is in progress. They give up once the brokers have stopped. */
  async settled(): Promise<void> {
    await Promise.all(this.#changes)
  }

  async #onRequest(request: LoggedRequest): Promise<RuleAction | null> {
    const nth = (this.#counts.get(request.api) ?? 0) + 1
    this.#counts.set(request.api, nth)
    const due = this.#due.get(`${request.api} ${nth}`)
    if (due === undefined) return null
    if (due.fault === 'crash' && !this.#crash()) return null
    this.injected.push(due)
    switch (due.fault) {
      case 'error':
        return { kind: 'error', error: due.error }
      case 'delay':
      case 'throttle':
        return { kind: due.fault, ms: due.ms }
      case 'disconnect':
        return { kind: 'disconnect' }
      case 'dropResponse':
      case 'crash':
        return { kind: 'dropResponse' }
      case 'rebalance':
      case 'moveLeader':
      case 'moveCoordinator':
        await this.#hold(due, request)
        return null
    }
  }

  /** False without a hook, or while the application is still restarting. */
  #crash(): boolean {
    if (this.restart === null || this.#restarting !== null) return false
    this.#restarting = Promise.resolve()
      .then(this.restart)
      .catch(this.#fail)
      .finally(() => {
        this.#restarting = null
      })
    return true
  }

  async #hold(due: ChaosFault, request: LoggedRequest): Promise<void> {
    // A change fails if it does not apply: there is only one replica, or the group has no members.
    const change = this.#change(due, request).catch(() => void this.injected.splice(this.injected.indexOf(due), 1))
    this.#changes.push(change)
    await waitAtMost(nodeClock, HOLD_MS_MAX, change)
  }

  async #change({ fault }: ChaosFault, { group, transactionalId, topics, nodeId }: LoggedRequest): Promise<void> {
    const { faults, rig } = this.#target
    if (fault === 'rebalance') return faults.rebalance(group ?? '')
    if (fault === 'moveCoordinator') {
      return void (await faults.moveCoordinator(
        group === null ? { transactionalId: transactionalId ?? '' } : { group }
      ))
    }
    // The first partition of the topic that the request's broker leads.
    const [topic = ''] = topics
    for (let partition = 0; ; partition++) {
      const state = await rig.anyAgent.partitionState(topic, partition)
      if (state === null) throw new Error(`broker ${nodeId} leads no partition of ${topic}`)
      if (state.leader === nodeId) return void (await faults.moveLeader(topic, partition))
    }
  }
}
