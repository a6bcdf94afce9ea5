// The part of the storage health check that covers the object store and the continuous backup.
import type { BrokerView } from '../cluster-view/broker-view.ts'
import type { CheckResult } from './health.ts'

/** With no backup for this long and no remote segments, the operator has presumably turned the feature off. */
const ABANDONED_MS = 24 * 3_600_000

/**
 * Never an error: local produce and fetch work, and a restart would not help. The health routes are public, so the
 * messages omit the store's URL and its errors.
 */
export function remoteProblems(
  view: Pick<BrokerView, 'remote' | 'cluster' | 'brokerId' | 'startedWallMs'>
): CheckResult[] {
  const remote = view.remote()
  if (remote === null) return []
  const { state, problem, backupIntervalMs } = remote.store()
  const { ageMs, isOverdue } = remote.backup(backupIntervalMs, view.startedWallMs)
  if (state === 'unconfigured') {
    const message = problem ?? ''
    if (remote.size().segments > 0) return [{ state: 'degraded', message }]
    return ageMs !== null && ageMs < ABANDONED_MS ? [{ state: 'warning', message }] : []
  }
  if (problem !== null) {
    const message = `the object store is unusable (${state}): uploads, cuts and remote reads fail. See the broker log`
    return [{ state: 'degraded', message }]
  }
  // Only the active controller runs the backup, and its log has the cause.
  if (!isOverdue || view.cluster().controllerId !== view.brokerId) return []
  const age = ageMs === null ? 'has no restorable cut' : `has had no cut for ${Math.round(ageMs / 1000)} s`
  return [{ state: 'warning', message: `the continuous backup ${age}. See the broker log` }]
}
