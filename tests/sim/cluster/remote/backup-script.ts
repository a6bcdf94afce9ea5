// Helpers for scripts with the continuous backup.
import { leasedCutKey } from '@streambus/tiered-storage'
import type { PartitionRef } from '../../../faults/safety/session.ts'
import { STORE_URL } from '../../kit/sim-store.ts'
import { planClusterRestore, restoreBrokers, restorePlanner, savedCut } from '../parts.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { StoredCut } from './stored-cuts.ts'

export function keysOf(cluster: SimCluster, prefix: string): string[] {
  return cluster.store.keys(STORE_URL, prefix)
}

/** Waits for a cut (a consistent restore point) that starts after this call. */
export async function nextCut(cluster: SimCluster, timeoutMs = 45_000): Promise<StoredCut> {
  const sinceMs = cluster.newProcess().wallMs()
  const isTaken = (): boolean => (cluster.image.remote.store?.lastCutMs ?? 0) > sinceMs
  await cluster.until(() => (isTaken() ? null : 'there is no new cut'), timeoutMs)
  const key = keysOf(cluster, 'cuts/').findLast(each => leasedCutKey(each) === null)
  return new StoredCut(cluster.store, STORE_URL, key ?? '')
}

/** Stops and wipes all brokers, and restores those in `restored` without starting them. */
export async function restoreLastCut(cluster: SimCluster, restored: readonly number[] = cluster.ids): Promise<void> {
  const { store, random: prng, ids: brokerIds } = cluster
  await cluster.stop('power', ...brokerIds)
  const clock = cluster.newProcess()
  const saved = await savedCut({ store: store.open(STORE_URL), openStore: async url => store.open(url), clock })
  const plan = planClusterRestore(saved, { planner: restorePlanner, brokerIds, restoreId: 'test' })
  for (const [id, machine] of cluster.machines) {
    machine.wipe()
    if (!restored.includes(id)) continue
    const logDirs = new Map([[id, machine.logDirs]])
    await restoreBrokers({ saved, plan, logDirs, disk: machine.disk, clock, prng, onBytes() {} })
  }
  cluster.forgetImage()
}

export function activeController(cluster: SimCluster): number {
  const isActive = (id: number): boolean => {
    const { running, life } = cluster.machine(id)
    return life?.isPaused === false && running?.isActiveController() === true
  }
  return cluster.ids.find(isActive) ?? -1
}

/** Creates a topic with one partition. */
export async function createPartition(
  cluster: SimCluster,
  name: string,
  replicas: readonly number[],
  configs: Readonly<Record<string, string>> = {}
): Promise<PartitionRef> {
  return { topic: await cluster.admin.createTopic({ name, assignment: [replicas], configs }), index: 0 }
}

export function logged(cluster: SimCluster, text: string): Promise<void> {
  const isLogged = (): boolean => cluster.trace.lines().some(line => line.includes(text))
  return cluster.until(() => (isLogged() ? null : `no broker logs "${text}"`), 120_000)
}
