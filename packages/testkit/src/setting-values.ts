// Converts a test's settings, which may be numbers or booleans, to strings and to environment variables.

/** Settings by their Kafka names: `{ 'num.partitions': 3 }`. */
export type SettingValues = Readonly<Record<string, string | number | boolean>>

export function settingsAsText(settings: SettingValues): Record<string, string> {
  // Otherwise `'broker.rack': process.env.UNSET` would name a rack "undefined".
  const entries = Object.entries(settings).filter(([, value]) => value != null)
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]))
}

/** `log.retention.ms` → `STREAMBUS_LOG_RETENTION_MS`. */
export function environmentOf(config: SettingValues): Record<string, string> {
  const entries = Object.entries(settingsAsText(config))
  return Object.fromEntries(
    entries.map(([name, value]) => [`STREAMBUS_${name.replaceAll(/[.-]/g, '_').toUpperCase()}`, value])
  )
}
