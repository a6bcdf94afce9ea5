// Logs the broker's startup and shutdown, and its problems in joining or staying in its cluster.
import { resolve } from 'node:path'
import type { Clock } from '@streambus/base'
import type { NetworkPeersOptions } from '../../cluster/network-peers.ts'
import { roundToThreeDecimals } from '../telemetry.ts'
import type { Log } from './log.ts'

export class LifecycleLines {
  readonly #log: Log
  readonly #clock: Clock
  readonly #createdMs: number
  #startedMs: number | null = null
  #stoppingMs = 0

  constructor(log: Log, clock: Clock) {
    this.#log = log
    this.#clock = clock
    this.#createdMs = clock.monotonicMs()
  }

  started(addresses: {
    readonly kafka: readonly string[]
    readonly admin: string | null
    readonly logDirs: readonly string[]
  }): void {
    const nowMs = this.#clock.monotonicMs()
    this.#startedMs = nowMs
    const fields = {
      kafka: addresses.kafka.join(','),
      admin: addresses.admin ?? 'none',
      log_dirs: addresses.logDirs.map(path => resolve(path)).join(','),
      pid: process.pid,
      node_version: process.version
    }
    this.#log.info('broker started', {
      event: 'broker_started',
      took_ms: roundToThreeDecimals(nowMs - this.#createdMs),
      ...fields
    })
  }

  notStarted(error: Error): void {
    this.#log.error('the broker cannot start', { event: 'broker_not_started', err: error })
  }

  cancelled(): void {
    this.#log.info('shutdown was requested before the broker was ready', { event: 'broker_start_cancelled' })
  }

  stopping(): void {
    this.#stoppingMs = this.#clock.monotonicMs()
    if (this.#startedMs !== null) this.#log.info('broker is stopping', { event: 'broker_stopping' })
  }

  stopped({ isClean }: { readonly isClean: boolean }): void {
    if (this.#startedMs === null) return
    const nowMs = this.#clock.monotonicMs()
    const times = {
      took_ms: roundToThreeDecimals(nowMs - this.#stoppingMs),
      uptime_seconds: roundToThreeDecimals((nowMs - this.#startedMs) / 1000)
    }
    this.#log.info('broker stopped', { event: 'broker_stopped', is_clean: isClean, ...times })
    this.#startedMs = null
  }
}

type MembershipEvents = Pick<
  NetworkPeersOptions,
  'onPortTaken' | 'onWaiting' | 'onSlowStep' | 'onQuorumLost' | 'onMetadataStalled' | 'onClockSkew'
>

/** Logs this broker's cluster membership events. `listen` is the address of the inter-broker listener. */
export function membershipLines(log: Log, listen: string): MembershipEvents {
  return {
    onPortTaken: (error, isNeeded) => {
      const detail = isNeeded ? 'listening on another port' : 'no other broker can join until the next start'
      const message = `the inter-broker port ${listen} is in use by another program: ${detail}`
      log.info(message, { event: 'cluster_port_taken', ...(error && { err: error }) })
    },
    onWaiting(otherVoters) {
      const requirement = 'a majority of the voters must be running'
      const ids = otherVoters.map(({ nodeId }) => nodeId).join(', ')
      const directoryIds = otherVoters.map(({ directoryId }) => directoryId).join(',')
      const remedy = `Start broker ${ids}; if the others are permanently lost, add --set cluster.voters.lost=${directoryIds} here`
      const detail = `${requirement}${otherVoters.length === 0 ? '' : `. ${remedy}`}`
      log.info(`waiting for the cluster: the metadata quorum has no leader; ${detail}`, { event: 'cluster_awaited' })
    },
    onSlowStep: detail => log.info(`waiting for the cluster: ${detail}`, { event: 'cluster_awaited' }),
    onQuorumLost() {
      const message =
        'this broker has lost contact with the active controller: disconnecting its clients so that they use other brokers'
      log.warn(message, { event: 'cluster_cut_off' })
    },
    onMetadataStalled() {
      const message =
        'this broker cannot apply metadata changes, and refuses clients until it can, so that they use other brokers: check the disk with the metadata log'
      log.warn(message, { event: 'metadata_stalled' })
    },
    onClockSkew(aheadMs) {
      const fields = { event: 'clock_apart', ahead_seconds: Math.round(aheadMs / 1000) }
      if (aheadMs === 0) {
        log.info('the clock skew between this broker and the cluster is resolved', fields)
        return
      }
      const skew = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`
      const message = `clock skew: this broker's clock is ${skew} the other brokers', whose time is used for retention; check the clocks`
      log.warn(message, fields)
    }
  }
}
