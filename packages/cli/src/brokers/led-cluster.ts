// Reads the cluster state for commands that plan a change from it, which is stale without a metadata quorum.
import type { ClusterClient } from '@streambus/wire-client'
import type { Call } from '../io.ts'
import { type ClusterState, readClusterState } from './cluster-state.ts'
import { quorumError } from './missing-quorum.ts'

interface ChangeOptions {
  /** A dry run changes nothing, so it needs no quorum. */
  readonly dryRun?: boolean
  readonly yes?: boolean
}

/** Throws BrokerError if there is no quorum. */
export async function readLedCluster({ options }: Call<ChangeOptions>, cluster: ClusterClient): Promise<ClusterState> {
  const error = options.dryRun ? null : await quorumError(cluster)
  if (error !== null) throw error
  return readClusterState(cluster)
}
