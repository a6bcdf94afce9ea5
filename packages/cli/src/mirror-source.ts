// Connects a command to the source of a mirror.
import type { MirrorStatus } from '@streambus/admin/requests'
import type { ClusterClient } from '@streambus/wire-client'
import { readClientSettings } from './client-security.ts'
import { withCluster } from './cluster.ts'
import type { Call } from './io.ts'
import { UsageError } from './usage-error.ts'

export interface SourceOptions {
  readonly source?: string
  readonly sourceConfig?: string
}

/** Checks the source's cluster id. The target's login is never sent to the source. */
export async function withSource<T>(
  call: Call<SourceOptions>,
  mirror: MirrorStatus | null,
  run: (source: ClusterClient) => Promise<T>
): Promise<T> {
  const { options } = call
  if (mirror?.definition.credentials != null && (options.sourceConfig ?? options.source) === undefined)
    throw new UsageError(
      "only the brokers have the mirror's credentials: pass a client.properties file with --source-config"
    )
  const settings = await readClientSettings(options.sourceConfig, [])
  const bootstrap = options.source ?? settings.bootstrap ?? mirror?.definition.bootstrap.join()
  if (bootstrap === undefined) throw new UsageError('name the primary with --source')
  return withCluster({ ...call, options: { ...options, bootstrap, security: settings.security } }, async source => {
    const { clusterId } = await source.retry(() => source.metadata([]))
    if (mirror !== null && clusterId !== mirror.sourceClusterId)
      throw new UsageError(`${bootstrap} is cluster ${clusterId}, but the mirror's source is ${mirror.sourceClusterId}`)
    return run(source)
  })
}
