// Checks that cluster-wide features never read this broker's replicas directly, which would miss all other brokers.
import path from 'node:path'
import type { SourceFile } from './source.ts'

const BROKER = 'packages/broker/src/'
/** Files that must access partitions through ClusterView, PartitionReader and PartitionWriter. */
const CLUSTER_WIDE = /^http\/|^server\/wiring\/(http\.|console)|^observability\/.*\blag\b/
/** Exempt, because the schema registry runs on its partition's leader, whose epoch and log end fence its appends. */
const LEADER_SIDE: ReadonlySet<string> = new Set([
  'http/schema-registry/topic-log.ts',
  'http/schema-registry/topic-locator.ts'
])
const REPLICA_LAYER = /^replica\/|^partition-access\/local-|^@streambus\/storage-log/

export function localAccessViolations({ path: file, imports }: SourceFile): string[] {
  const own = file.slice(BROKER.length)
  if (!file.startsWith(BROKER) || !CLUSTER_WIDE.test(own) || LEADER_SIDE.has(own)) return []
  const targetOf = (specifier: string): string =>
    specifier.startsWith('.') ? path.posix.join(path.posix.dirname(own), specifier) : specifier
  return imports
    .filter(({ specifier }) => REPLICA_LAYER.test(targetOf(specifier)))
    .map(
      ({ specifier, line }) =>
        `${file}:${line} imports ${specifier}, which covers only this broker: use ClusterView, PartitionReader or PartitionWriter`
    )
}
