// The controller's rules for deletion protection: which topics can have it, what removes it, and what it rejects.
import { DELETION_PROTECTION, hasDeletionProtection, PROBE_TOPIC, protectedTopicMessage } from '@streambus/protocol'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import { metadataLevelOf, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import { type ApiError, apiError } from './command-queue.ts'

export function supportsProtection({ protocolVersion }: Pick<MetadataImage, 'protocolVersion'>): boolean {
  return protocolVersion >= TOPIC_RECOVERY_VERSION
}

/** The error for deleting `topic`; null if it is not protected. Kafka clients do not retry POLICY_VIOLATION. */
export function protectionError(topic: TopicImage | undefined): ApiError | null {
  if (topic === undefined || !hasDeletionProtection(topic.configs)) return null
  return apiError('POLICY_VIOLATION', protectedTopicMessage(topic.name))
}

/**
 * Checks the protection among a topic's new or changed settings, and returns the settings to store. `isReplacement`
 * marks an AlterConfigs request, in which null stands for an omitted setting.
 */
export function checkProtection<Value extends string | null>(
  image: Pick<MetadataImage, 'protocolVersion'>,
  { name, isReplacement = false }: { readonly name: string; readonly isReplacement?: boolean },
  configs: ReadonlyMap<string, Value>
): ReadonlyMap<string, Value> | ApiError {
  const isSupported = supportsProtection(image)
  if (hasDeletionProtection(configs)) {
    if (name === PROBE_TOPIC) return apiError('INVALID_CONFIG', `${name} cannot be protected: the broker re-creates it`)
    if (isSupported) return configs
    const requirement = `${DELETION_PROTECTION} requires metadata.version ${metadataLevelOf(TOPIC_RECOVERY_VERSION)}`
    return apiError('INVALID_CONFIG', `${requirement}: upgrade all brokers, then raise the version`)
  }
  // A tool that does not know the setting must not remove it by omission.
  const isOmitted = isReplacement && configs.get(DELETION_PROTECTION) === null
  // `false` is the default. If it were stored, an earlier release would reject every later change of the topic.
  return isOmitted || !isSupported ? new Map([...configs].filter(([key]) => key !== DELETION_PROTECTION)) : configs
}
