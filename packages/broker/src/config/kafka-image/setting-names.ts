// Converts `KAFKA_*` and `KAFKA_CFG_*` variables into the Kafka settings that they name.
import { ALIASES } from '../entries.ts'
import { isKafkaSetting } from '../kafka-settings.ts'
import { listenerSetting, listenerSettingOf } from '../listener-settings.ts'
import { propertyValue } from '../read-properties.ts'
import { isSettingName } from '../schema.ts'
import type { ImageVariables } from './variables.ts'

/**
 * Settings that only StreamBus has. `KAFKA_*` variables cannot set them, because a variable such as KAFKA_LOG_LEVEL is
 * meant for another program.
 */
const STREAMBUS_ONLY =
  /^(environment$|log\.(level|format)$|cluster\.(?!id$)|(admin|audit|console|metrics|schema|scram|tracing)\.)/
const SECURITY_SETTING = /^(listener\.(name|security)\.|ssl\.|sasl\.|authoriz|super\.user|allow\.everyone)/
/**
 * Unknown security settings are errors, except these: client settings from an `env_file` that the broker shares with
 * clients, and the variables that tls.ts reads.
 */
const SECURITY_CHECK_EXEMPTIONS = [
  /^sasl\.(user(name)?|password|mechanisms?|enabled?)$/,
  /^ssl\.(enabled?|secrets\.dir|(ca|cert|certificate|key)\.?(location|file|path|pem)?)$/,
  /^ssl\.(key|keystore|truststore)\.(filename|credentials)$/
]

/**
 * Adds a setting to `image` for each `KAFKA_*` variable that names one. `listeners` has the listener names, which are
 * needed to tell where the name ends in a `KAFKA_LISTENER_NAME_…` variable.
 */
export function readSettings(image: ImageVariables, listeners: readonly string[]): void {
  // In Bitnami's image, `KAFKA_X` overrides `KAFKA_CFG_X`.
  const cfgVariables = image.names.filter(name => name.startsWith('KAFKA_CFG_'))
  const plainVariables = image.names.filter(name => name.startsWith('KAFKA_') && !cfgVariables.includes(name))
  for (const variable of [...cfgVariables, ...plainVariables]) {
    const name = settingName(variable, listeners)
    const text = propertyValue(image.text(variable))
    if (text === '') continue
    if (isKnownSetting(name)) {
      const existingEntry = image.settings.get(name)
      if (existingEntry !== undefined && existingEntry.text !== text && SECURITY_SETTING.test(name)) {
        image.problems.push(`${existingEntry.variables[0]} and ${variable} set ${name} to different values: remove one`)
      }
      image.set(name, text, variable)
    } else if (isSecuritySetting(name, text)) {
      image.problems.push(`environment variable ${variable} is an unknown security setting: correct or remove it`)
    }
  }
}

function isSecuritySetting(name: string, text: string): boolean {
  return (
    SECURITY_SETTING.test(name) &&
    text !== 'PLAINTEXT' &&
    !SECURITY_CHECK_EXEMPTIONS.some(pattern => pattern.test(name))
  )
}

/** One underscore stands for a dot, two for an underscore and three for a hyphen. */
function settingName(variable: string, listeners: readonly string[]): string {
  const unprefixedName = variable.replace(/^KAFKA_(CFG_)?/, '')
  const dottedName = unprefixedName.toLowerCase().replaceAll(/_{1,3}/g, ({ length }) => '._-'.charAt(length - 1))
  return listenerSettingOf(unprefixedName, listeners) ?? dottedName
}

function isKnownSetting(name: string): boolean {
  if (isSettingName(name)) return !STREAMBUS_ONLY.test(name)
  return ALIASES.has(name) || listenerSetting(name) !== null || isKafkaSetting(name)
}
