// Provides the broker's metadata code to the backup package, which cannot import the broker.

import type { CopiedMetadata, PartitionRemoteLog, RestorePlan } from '@streambus/backup'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import { foundOwnCluster, remoteOfCopy, withOrigin } from '@streambus/broker/copied-metadata'
import { planRestore, type RestoreRequest, urlsOf, writeRestoredMetadata } from '@streambus/broker/restored-metadata'

const NODE_IO = { disk: nodeDisk, clock: nodeClock, prng: nodePrng }

export type ClusterPlan = RestorePlan & ReturnType<typeof planRestore>

export function restorePlanner(request: RestoreRequest): ClusterPlan {
  const plan = planRestore(request)
  return {
    ...plan,
    urlsOf,
    writeMetadata: (nodeId, directories, io) => writeRestoredMetadata({ ...io, plan, nodeId, directories })
  }
}

export const copiedMetadata: CopiedMetadata = {
  readRemote: directories => remoteOfCopy({ ...NODE_IO, directories }),
  withOrigin,
  urlsOf
}

export function detachCopy(
  directories: readonly string[],
  remoteLogs?: readonly PartitionRemoteLog[],
  cleanupPause?: string
) {
  return foundOwnCluster({ ...NODE_IO, directories, remoteLogs, cleanupPause })
}
