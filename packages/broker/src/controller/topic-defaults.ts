// Derives the controller's defaults for new topics and internal topics from the broker's settings.
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { Config } from '../config/load.ts'
import type { ConfigValues } from '../config/schema.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../metadata/topic-names.ts'
import type { Controller, ControllerOptions } from './controller.ts'

const REPLICATION_FACTOR = 'default.replication.factor'

/** Unless a static or dynamic setting gives the replication factor, it is −1 and the controller chooses it. */
export function topicDefaults(
  { config, settings }: { readonly config: Config; readonly settings: () => ConfigValues },
  image: MetadataImage
): ReturnType<ControllerOptions['defaults']> {
  const isConfigured =
    config.sources.has(REPLICATION_FACTOR) ||
    ['', String(config.values['node.id'])].some(name => image.configsOf('broker', name).has(REPLICATION_FACTOR))
  return {
    partitionCount: settings()['num.partitions'],
    replicationFactor: isConfigured ? settings()[REPLICATION_FACTOR] : -1
  }
}

/** The replication factor that each internal topic would get if it were created now. */
export function internalTopics(controller: Controller, settings: ConfigValues): ReadonlyMap<string, number> {
  return new Map([
    [OFFSETS_TOPIC, controller.replicasFor(settings['offsets.topic.replication.factor'])],
    [TRANSACTIONS_TOPIC, controller.replicasFor(settings['transaction.state.log.replication.factor'])],
    [SCHEMAS_TOPIC, controller.replicasFor(-1)]
  ])
}
