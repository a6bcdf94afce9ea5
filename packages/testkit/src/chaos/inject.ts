// Counts the client requests of one test run, and injects each scheduled fault when its target request arrives.
import { nodeClock } from '@streambus/base/node'
import { waitAtMost } from '@streambus/base/scheduling'
import type { Controls } from '../controls.ts'
import type { RuleAction } from '../faults/fault-state.ts'
import type { LoggedRequest } from '../faults/types.ts'
import type { ChaosFault } from './schedule.ts'

/**
 * How long a request waits for the leader move or rebalance that it triggers, which makes runs repeatable. The wait is
 * limited, because the waiting request may be a heartbeat that a KIP-848 rebalance needs.
 */
const CHANGE_TIMEOUT_MS = 500

export class Injector {
  /** The faults injected so far, in request order. */
  readonly injected: ChaosFault[] = []
  /** The crash hook from `onCrash`, which kills and restarts the application under test. */
  restart: (() => unknown) | null = null
  readonly #target: Controls
  readonly #scheduledFaults: Map<string, ChaosFault>
  readonly #fail: (error: unknown) => void
  readonly #requestCounts = new Map<string, number>()
  readonly #changes: Promise<void>[] = []
  #pendingRestart: Promise<unknown> | null = null

  /** `fail` receives an error of the crash hook. */
  constructor(target: Controls, schedule: readonly ChaosFault[], fail: (error: unknown) => void) {
    this.#target = target
    this.#scheduledFaults = new Map(schedule.map(fault => [`${fault.api} ${fault.nth}`, fault]))
    this.#fail = fail
  }

  start(): Promise<void> {
    return this.#target.rig.faults.intercept(request => this.#onRequest(request))
  }

  /** Injects no further fault, and waits for the crash hook, which may be starting clients. */
  async stop(): Promise<void> {
    this.#scheduledFaults.clear()
    await this.#pendingRestart
  }

  /** Resolves when no cluster change is in progress. Pending changes end once the brokers have stopped. */
  async waitForChanges(): Promise<void> {
    await Promise.all(this.#changes)
  }

  async #onRequest(request: LoggedRequest): Promise<RuleAction | null> {
    const nth = (this.#requestCounts.get(request.api) ?? 0) + 1
    this.#requestCounts.set(request.api, nth)
    const scheduledFault = this.#scheduledFaults.get(`${request.api} ${nth}`)
    if (scheduledFault === undefined) return null
    if (scheduledFault.fault === 'crash' && !this.#crash()) return null
    this.injected.push(scheduledFault)
    switch (scheduledFault.fault) {
      case 'error':
        return { kind: 'error', error: scheduledFault.error }
      case 'delay':
      case 'throttle':
        return { kind: scheduledFault.fault, ms: scheduledFault.ms }
      case 'disconnect':
        return { kind: 'disconnect' }
      case 'dropResponse':
      case 'crash':
        return { kind: 'dropResponse' }
      case 'rebalance':
      case 'moveLeader':
      case 'moveCoordinator':
        await this.#awaitClusterChange(scheduledFault, request)
        return null
    }
  }

  /** Starts the crash hook. Returns false if there is none, or if the application is still restarting. */
  #crash(): boolean {
    if (this.restart === null || this.#pendingRestart !== null) return false
    this.#pendingRestart = Promise.resolve()
      .then(this.restart)
      .catch(this.#fail)
      .finally(() => {
        this.#pendingRestart = null
      })
    return true
  }

  async #awaitClusterChange(scheduledFault: ChaosFault, request: LoggedRequest): Promise<void> {
    // Do not count a fault that cannot apply, as when there is only one replica or the group has no members.
    const change = this.#changeCluster(scheduledFault, request).catch(
      () => void this.injected.splice(this.injected.indexOf(scheduledFault), 1)
    )
    this.#changes.push(change)
    await waitAtMost(nodeClock, CHANGE_TIMEOUT_MS, change)
  }

  async #changeCluster(
    { fault }: ChaosFault,
    { group, transactionalId, topics, nodeId }: LoggedRequest
  ): Promise<void> {
    const { faults, rig } = this.#target
    if (fault === 'rebalance') return faults.rebalance(group ?? '')
    if (fault === 'moveCoordinator') {
      return void (await faults.moveCoordinator(
        group === null ? { transactionalId: transactionalId ?? '' } : { group }
      ))
    }
    // Among the topic's partitions that the receiving broker leads, move the leadership of the first.
    const [topic = ''] = topics
    for (let partition = 0; ; partition++) {
      const state = await rig.anyAgent.partitionState(topic, partition)
      if (state === null) throw new Error(`broker ${nodeId} leads no partition of ${topic}`)
      if (state.leader === nodeId) return void (await faults.moveLeader(topic, partition))
    }
  }
}
