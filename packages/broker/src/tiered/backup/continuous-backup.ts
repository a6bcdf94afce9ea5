// The continuous backup. The active controller periodically takes a cut (a consistent restore point of the cluster) and
// garbage-collects the object store. Every broker serves the controller's backup RPCs.

import { AssertionError, type Clock } from '@streambus/base'
import { backoffMs, type PeriodicTask, type PeriodicTasks, Sleeper } from '@streambus/base/scheduling'
import { listCuts } from '@streambus/tiered-storage'
import type { MetadataQuorum } from '../../controller/quorum/metadata-quorum.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { type OtherBrokers, type Services, servicesOf } from '../../rpc/other-brokers.ts'
import type { RpcResponse } from '../../rpc/table.ts'
import type { VerifiedStore } from '../stores.ts'
import { type BackupRpcs, BackupSource, type BackupSourceOptions } from './backup-source.ts'
import { StoreGarbageCollector } from './collector.ts'
import type { CallBroker, ControllerTerm } from './controller-term.ts'
import { CutCatalog } from './cut-catalog.ts'
import { Cutter, UploadsBehindError } from './cutter.ts'
import { checkLeaders } from './read-ends.ts'

const TICK_MS = 500
/** The initial backoff after a failed attempt. It doubles, because each attempt pauses transaction commits. */
const RETRY_MS = 500
const RETRY_MS_MAX = 20_000
/** Attempts fail during every startup and failover, so failures are reported only after this time. */
const REPORT_AFTER_MS = 5_000

export interface ContinuousBackupOptions
  extends BackupSourceOptions,
    Pick<
      ControllerTerm,
      'prng' | 'runningMsSince' | 'reporter' | 'suspectSegment' | 'config' | 'settings' | 'settingsOf' | 'controller'
    > {
  readonly tasks: PeriodicTasks
  readonly nodeId: number
  readonly peers: Pick<OtherBrokers, 'call'> & { readonly clock: Clock }
  readonly quorum: Pick<MetadataQuorum, 'confirm' | 'status'>
  readonly isActiveController: () => boolean
}

export class ContinuousBackup {
  readonly #options: ContinuousBackupOptions
  readonly #rpcs: BackupRpcs
  readonly #sleeper: Sleeper
  #task: PeriodicTask | null = null

  constructor(options: ContinuousBackupOptions) {
    this.#options = options
    this.#rpcs = new BackupSource(options)
    this.#sleeper = new Sleeper(options.clock)
  }

  services(): Services {
    return servicesOf(this.#rpcs)
  }

  start(): void {
    const { tasks, isActiveController, stores, reporter, settings } = this.#options
    let failures = 0
    this.#task = tasks.repeat(
      { name: 'continuous_backup', isCritical: false, intervalMs: () => retryMs(failures), firstDelayMs: 'now' },
      async () => {
        try {
          if (isActiveController()) await this.#runTerm(this.#termOf(await stores.own()))
          failures = 0
        } catch (error) {
          if (retryMs(++failures) <= REPORT_AFTER_MS || this.#sleeper.isStopped) return
          if (settings()['remote.backup.interval.ms'] > 0) reporter.cutFailed(error as Error)
          else reporter.collectFailed(error as Error)
        }
      }
    )
  }

  stop(): void {
    this.#task?.stop()
    this.#sleeper.stop()
  }

  /** Runs the backup and garbage collection tasks. Resolves when the term ends, without waiting for their runs. */
  async #runTerm(term: ControllerTerm): Promise<void> {
    const catalog = new CutCatalog(term, await listCuts(term.store))
    const cutter = new Cutter(term, catalog)
    const termTasks = [
      this.#takeRestorePoints(term, cutter),
      this.#collectGarbage(term, new StoreGarbageCollector(term, catalog, cutter))
    ]
    while (term.isCurrent()) await this.#sleeper.sleep(TICK_MS)
    for (const task of termTasks) task.stop()
  }

  #takeRestorePoints(term: ControllerTerm, cutter: Cutter): PeriodicTask {
    const { clock, tasks, reporter, settings, stores } = this.#options
    let lastCutMs = Number.NEGATIVE_INFINITY
    let failingSinceMs = Number.POSITIVE_INFINITY
    let failures = 0
    let backoffDelayMs: number | null = null
    const isDue = (): boolean => {
      const cutIntervalMs = settings()['remote.backup.interval.ms']
      return term.isCurrent() && cutIntervalMs > 0 && clock.monotonicMs() >= lastCutMs + cutIntervalMs
    }
    const intervalMs = (): number => backoffDelayMs ?? (isDue() ? 0 : TICK_MS)
    return tasks.repeat({ name: 'restore_points', isCritical: false, intervalMs, firstDelayMs: 'now' }, async () => {
      backoffDelayMs = null
      if (!isDue()) return
      let isChecked = false
      failingSinceMs = Math.min(failingSinceMs, clock.monotonicMs())
      try {
        await stores.own()
        await checkLeaders(term)
        isChecked = true
        lastCutMs = await cutter.take()
        failingSinceMs = Number.POSITIVE_INFINITY
        failures = 0
      } catch (error) {
        if (error instanceof AssertionError) throw error
        if (term.isCurrent() && clock.monotonicMs() - failingSinceMs >= REPORT_AFTER_MS)
          reporter.cutFailed(error as Error)
        if (!(error instanceof UploadsBehindError)) backoffDelayMs = retryMs(isChecked ? failures++ : 1)
      }
    })
  }

  #collectGarbage(term: ControllerTerm, collector: StoreGarbageCollector): PeriodicTask {
    const { clock, tasks, reporter, stores, settings } = this.#options
    const timeAfterIntervals = (count: number): number =>
      clock.monotonicMs() + count * settings()['remote.log.manager.task.interval.ms']
    let dueMs = timeAfterIntervals(1)
    return tasks.repeat({ name: 'remote_garbage_collection', isCritical: false, intervalMs: TICK_MS }, async () => {
      if (!term.isCurrent() || clock.monotonicMs() < dueMs) return
      try {
        // Verify the object store's owner again: its key prefix may have been emptied and then claimed by another
        // cluster.
        await stores.own()
        await collector.collect()
      } catch (error) {
        if (error instanceof AssertionError) throw error
        if (term.isCurrent()) reporter.collectFailed(error as Error)
      }
      dueMs = timeAfterIntervals(2)
    })
  }

  #termOf({ store, storeId }: VerifiedStore): ControllerTerm {
    const { quorum, controller, isActiveController, peers } = this.#options
    const { image } = controller
    const number = quorum.status.term
    let hasTermEnded = false
    const isCurrent = (): boolean => {
      hasTermEnded ||= this.#sleeper.isStopped || !isActiveController() || quorum.status.term !== number
      hasTermEnded ||= image.remote.store?.storeId !== storeId
      return !hasTermEnded
    }
    const confirm = async (): Promise<void> => {
      if (isCurrent()) await quorum.confirm()
      if (!isCurrent()) throw new Error('this broker is no longer the active controller')
    }
    const call = this.#call
    return { ...this.#options, number, store, storeId, image, clock: peers.clock, call, isCurrent, confirm }
  }

  readonly #call: CallBroker = async (brokerId, name, ...request) => {
    const { nodeId, peers } = this.#options
    try {
      if (this.#sleeper.isStopped) throw new Error('the active controller is stopping')
      const localHandler = this.#rpcs[name] as (...args: unknown[]) => Promise<RpcResponse<typeof name>>
      return await (brokerId === nodeId ? localHandler(...request) : peers.call(brokerId, name, request))
    } catch (cause) {
      const isUnsupported = cause instanceof CoordinatorError && cause.errorName === 'UNSUPPORTED_VERSION'
      const remedy = isUnsupported ? '. Set remote.storage.url on every broker' : ''
      throw new Error(`broker ${brokerId}: ${(cause as Error).message}${remedy}`, { cause })
    }
  }
}

function retryMs(failures: number): number {
  return backoffMs(failures, RETRY_MS_MAX, RETRY_MS)
}
