// Runs commands that need the active controller, and fails them quickly if the metadata quorum is lost.
import type { Timer } from '@streambus/base'
import type { ClusterClient } from '@streambus/wire-client'
import { findQuorumError, withCluster } from './cluster.ts'
import type { Call } from './io.ts'

const CHECK_INTERVAL_MS = 1_000

/**
 * Like `withCluster`. A broker holds a request while there is no controller, so the quorum is checked whenever `run`
 * is slow. It is not checked up front, because DescribeQuorum needs a permission that the command itself may not need.
 */
export async function withController<T>(call: Call, run: (cluster: ClusterClient) => Promise<T>): Promise<T> {
  const lost = Promise.withResolvers<never>()
  let client: ClusterClient | undefined
  let timer: Timer | undefined
  let isOver = false
  const schedule = (): void => {
    timer = call.io.clock.after(CHECK_INTERVAL_MS, () => void check())
  }
  const check = async (): Promise<void> => {
    const error = await findQuorumError(call)
    if (isOver || error === 'unknown') return
    if (error === null) return schedule()
    error.message += '; a change that was already sent may still be applied when the quorum returns'
    lost.reject(error)
  }
  schedule()
  try {
    const start = (cluster: ClusterClient): Promise<T> => {
      client = cluster
      return run(cluster)
    }
    return await Promise.race([withCluster(call, start, () => isOver), lost.promise])
  } finally {
    isOver = true
    timer?.cancel()
    void client?.destroy()
  }
}
