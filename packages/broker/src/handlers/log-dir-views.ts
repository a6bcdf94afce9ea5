// Describes the log directories of the running broker for DescribeLogDirs requests.
import { resolve } from 'node:path'
import type { DiskSpace } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { LogDirectory } from '@streambus/storage-log'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { ReplicaMover } from '../replica/replica-mover.ts'
import type { DirectorySwitch } from '../replica/switch-directory.ts'
import type { LogDirPartition, LogDirView } from './services.ts'

/** Paths are absolute, as in Kafka. `views` has the entries of `directories` in order, followed by the offline ones. */
export function logDirViews(
  directories: readonly LogDirectory[],
  views: readonly { readonly path: string; readonly error: string | null; readonly space: DiskSpace | null }[],
  { partitions, mover }: { readonly partitions: ReplicaManager; readonly mover: Pick<ReplicaMover, 'futuresIn'> }
): readonly LogDirView[] {
  return views.map(({ path, error, space }, index) => {
    const directory = directories[index]
    const replicas = directory === undefined ? [] : [...partitions.in(directory)]
    const futureReplicas = directory === undefined ? [] : mover.futuresIn(directory)
    return {
      path: resolve(path),
      errorCode: error === null ? Errors.NONE.code : Errors.KAFKA_STORAGE_ERROR.code,
      totalBytes: space?.totalBytes ?? -1,
      usableBytes: space?.availableBytes ?? -1,
      partitions: [...replicas.map(currentView), ...futureReplicas.map(futureView)]
    }
  })
}

function currentView({ topic, index: partition, log }: Replica): LogDirPartition {
  return { topic, partition, sizeBytes: log.sizeBytes, offsetLag: 0, isFuture: false }
}

function futureView({ replica: { topic, index: partition, log }, copy }: DirectorySwitch): LogDirPartition {
  const { sizeBytes, endOffset } = copy.progress
  return { topic, partition, sizeBytes, offsetLag: log.logEndOffset - endOffset, isFuture: true }
}
