// Creates the mover of replicas between log directories.
import type { Commands } from '../../controller/controller.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { ReplicaMover, type ReplicaMoverOptions } from '../../replica/replica-mover.ts'
import type { ClaimedDirectories } from '../startup/open-directories.ts'
import type { BrokerContext } from './context.ts'

export interface MoverOptions extends BrokerContext, Pick<ReplicaMoverOptions, 'directories' | 'partitions'> {
  readonly claimed: ClaimedDirectories
  readonly controller: Commands
  readonly diskWatch: DiskWatch
}

export function createReplicaMover(options: MoverOptions): ReplicaMover {
  const { config, log, settings, claimed, controller, diskWatch } = options
  const nodeId = config.values['node.id']
  return new ReplicaMover({
    ...options,
    nodeId,
    image: controller.image,
    idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
    stateOf: directory => diskWatch.stateOf(directory),
    assign: assignment => controller.assignDirectories(nodeId, [assignment]),
    bytesPerSecond: () => settings()['replica.alter.log.dirs.io.max.bytes.per.second'],
    refuseBytes: () => settings()['log.dir.free.refuse.bytes'],
    onEnded({ topic, index: partition }, { path }, error) {
      const fields = { topic, partition, log_dir: path }
      if (error === null)
        log.info('a replica has moved to another log directory', { event: 'replica_moved', ...fields })
      else log.error('a replica stays in its log directory', { event: 'replica_move_failed', ...fields, err: error })
    }
  })
}
