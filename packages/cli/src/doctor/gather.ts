// Collects all facts for `doctor` in parallel: Kafka ports, the admin port and the configuration file.
import { type Config, startConfig } from '@streambus/broker/config'
import { attempt } from './attempt.ts'
import { type AdminOptions, gatherAdmin } from './gather-admin.ts'
import { gatherKafka, type KafkaOptions } from './gather-kafka.ts'
import type { FileFacts, Gathered } from './gathered.ts'

export interface GatherOptions extends KafkaOptions, Pick<AdminOptions, 'intervalMs'> {
  /** Null if there is no admin port. */
  readonly admin: AdminOptions['address'] | null
  /** A configuration file, already read. */
  readonly file: { readonly path: string; readonly bytes: Uint8Array } | null
}

/** Runs all probes concurrently. A failed probe records its error and blocks no other. Never rejects. */
export async function gather(options: GatherOptions): Promise<Gathered> {
  const { admin, file, clock, limitMs } = options
  const [kafka, adminFacts, fileFacts] = await Promise.all([
    gatherKafka(options),
    admin === null ? null : gatherAdmin({ ...options, address: admin }),
    file === null ? null : readConfig(file, { clock, limitMs })
  ])
  return { ...kafka, admin: adminFacts, file: fileFacts }
}

async function readConfig(
  { path, bytes }: NonNullable<GatherOptions['file']>,
  limit: Pick<KafkaOptions, 'clock' | 'limitMs'>
): Promise<FileFacts> {
  // This process's environment is not the broker's.
  const load = (): Promise<Config> => startConfig({ configFile: path, environment: {}, readFile: () => bytes })
  return { path, config: await attempt(path, load, limit) }
}
