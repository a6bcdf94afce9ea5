/** The configuration API that can be imported without loading the broker. */

export { type JaasEntry, parseJaas } from '../security/sasl/jaas.ts'
export { canonicalValue } from './canonical.ts'
export { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED } from './cleanup-pause.ts'
export {
  ClientSettingError,
  type ClientSettings,
  clientSettingName,
  parseClientSettings,
  propertiesText
} from './client-settings.ts'
export { ConfigErrors } from './errors.ts'
export { isIgnoredSetting } from './ignored-dynamic.ts'
export { holdsKafkaData } from './kafka-image/data-directory.ts'
export { isSecret } from './kafka-settings.ts'
export { NO_DYNAMIC_SETTINGS, resolveListener } from './listener-settings.ts'
export {
  type Address,
  controllerListeners,
  type ListenerAddress,
  localUrlOf,
  parseListener,
  withListenerPort
} from './listeners.ts'
export { type Config, type ConfigInput, loadConfig } from './load.ts'
export { RECORD_SETTINGS } from './mirrored-settings.ts'
export { patternOfSetting } from './name-pattern.ts'
export { readProperties } from './read-properties.ts'
export { type ReferenceRow, type SettingsReference, settingsReference } from './reference.ts'
export { splitList } from './setting.ts'
export { superUsersOf } from './settings/access.ts'
export { type StartInput, startConfig } from './start-config.ts'
export { didYouMean } from './suggest.ts'
export { validateTopicConfigs } from './topic.ts'
export { TOPIC_SETTINGS } from './topic-schema.ts'
