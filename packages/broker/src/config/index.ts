/** The configuration API that can be imported without loading the broker. */

export { type JaasEntry, parseJaas } from '../security/sasl/jaas.ts'
export { ConfigErrors } from './errors.ts'
export { holdsKafkaData } from './kafka-image/data-directory.ts'
export { isSecret } from './kafka-settings.ts'
export { NO_DYNAMIC_SETTINGS, resolveListener } from './listener-settings.ts'
export type { Address, ListenerAddress } from './listeners.ts'
export { type Config, type ConfigInput, loadConfig } from './load.ts'
export { readProperties } from './read-properties.ts'
export { type ReferenceRow, type SettingsReference, settingsReference } from './reference.ts'
export { superUsersOf } from './settings/access.ts'
export { type StartInput, startConfig } from './start-config.ts'
