// Handles AlterReplicaLogDirs v1–2: starts or cancels moves of this broker's replicas between its log directories.
import { resolve } from 'node:path'
import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type AlterReplicaLogDirsRequest, alterReplicaLogDirsApi, type ErrorName, Errors } from '@streambus/protocol'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function alterReplicaLogDirsHandler(
  services: Services<'mover' | 'directories' | 'logDirs'>
): HandlerOf<typeof alterReplicaLogDirsApi> {
  const { mover, directories, logDirs } = services
  return handler(alterReplicaLogDirsApi, async (request, { access }) => {
    const isAllowed = access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)
    const onlineDirs = new Map(directories.map(directory => [resolve(directory.path), directory]))
    const configuredPaths = new Set(logDirs().map(({ path }) => path))
    const move = (topic: string, index: number, path: string): ErrorName => {
      if (!isAllowed) return 'CLUSTER_AUTHORIZATION_FAILED'
      const target = onlineDirs.get(path)
      if (target !== undefined) return mover.move(topic, index, target) ?? 'NONE'
      return configuredPaths.has(path) ? 'KAFKA_STORAGE_ERROR' : 'LOG_DIR_NOT_FOUND'
    }
    const results = Array.from(targetsOf(request), ([topicName, paths]) => ({
      topicName,
      partitions: Array.from(paths, ([partitionIndex, path]) => ({
        partitionIndex,
        errorCode: Errors[move(topicName, partitionIndex, path)].code
      }))
    }))
    await mover.sync()
    return { results }
  })
}

/** The target directory of each topic and partition. As in Kafka, the last entry for a partition wins. */
function targetsOf({ dirs }: AlterReplicaLogDirsRequest): Map<string, Map<number, string>> {
  const targets = new Map<string, Map<number, string>>()
  for (const { path, topics } of dirs) {
    const absolutePath = resolve(path)
    for (const { name, partitions } of topics) {
      const paths = targets.get(name) ?? new Map<number, string>()
      for (const index of partitions) paths.set(index, absolutePath)
      targets.set(name, paths)
    }
  }
  return targets
}
