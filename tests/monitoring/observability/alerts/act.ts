// Defines an act: a test scenario that causes a fault on a broker to make certain alerts fire, and then repairs it.
import type { ClusterBroker, SpawnedBroker, SpawnOptions } from '@streambus/testkit'
import type { DrillContext as DrillStage } from '../../../../tools/drill/scenario.ts'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'

/** A scenario that makes alerts fire and resolve, on its own brokers. */
export interface Act {
  readonly name: string
  /** The alerts that must fire and then resolve: 'Name', or 'Name/severity' or 'Name/window' if rules share a name. */
  readonly alerts: readonly string[]
  /** The timeout for firing, and again for resolving. Default: three minutes. */
  readonly limitMs?: number
  /** Why the act cannot run on this machine, or null if it can. */
  whyNot?(): string | null
  /** Causes the fault until `stage.signal` is aborted, and then repairs it so that the alerts resolve. */
  perform(stage: Stage): Promise<void>
}

/** The names that an act may use for an alert: plain, or with its severity or window. */
export function namesOf({ alert, labels }: { alert: string; labels: Readonly<Record<string, string>> }): string[] {
  return [alert, `${alert}/${labels['severity']}`, `${alert}/${labels['window']}`]
}

export interface TargetOptions {
  /** The `job` label. Default: the name of the act, which identifies its alerts. */
  readonly job?: string
  readonly scrapeSeconds?: number
}

/** The environment of an act. Everything that it starts is stopped when the act ends. */
export interface Stage {
  readonly signal: AbortSignal
  readonly cleanup: Cleanup
  say(text: string): void
  /** Starts a broker that Prometheus scrapes, in a cluster named after the act. */
  startBroker(options?: SpawnOptions): Promise<SpawnedBroker>
  /** Starts a cluster that Prometheus scrapes. All three are voters, so that any one of them may fail. */
  startThreeBrokers(): Promise<readonly [ClusterBroker, ClusterBroker, ClusterBroker]>
  /** Adds another scrape target, as 'host:port'. */
  scrape(address: string, options?: TargetOptions): void
  /** Removes all scrape targets until the returned function is called. */
  scrapeNothing(): () => void
}

/** The context for running a drill of tools/drill on `broker`. */
export function drillOn(broker: SpawnedBroker, { signal, say }: Stage, fill: string | null = null): DrillStage {
  const { bootstrap, adminUrl, pid } = broker
  return { bootstrap, adminUrl, pid, fill, signal, say }
}
