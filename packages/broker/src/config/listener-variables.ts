// Maps environment variables to prefixed settings. A variable does not show where the listener's name ends.
import { HTTP_LISTENERS, LISTENER_SETTINGS, MECHANISM_PREFIXES } from './listener-settings.ts'

/** Kafka's images write `-` as three underscores and `_` as two; one is accepted as well. */
function variableForm(text: string): string {
  return text.replaceAll(/[^a-z0-9]+/gi, '_').toUpperCase()
}

/**
 * `LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG` → `listener.name.sasl_ssl.plain.sasl.jaas.config`. Null: the variable
 * has no listener prefix. `listeners`: the names of the broker's listeners.
 */
export function listenerSettingOf(variable: string, listeners: readonly string[]): string | null {
  const [, rest] = /^LISTENER_NAME_(.+)$/.exec(variableForm(variable)) ?? []
  if (rest === undefined) return null
  const known = [...listeners, ...HTTP_LISTENERS]
    .filter(name => rest.startsWith(`${variableForm(name)}_`))
    .sort((a, b) => b.length - a.length)
  // A listener that this broker does not have ends where a setting begins.
  const others = Array.from(rest.matchAll(/_/g), ({ index }) => rest.slice(0, index))
  const candidates = (names: readonly string[]) =>
    names.map(listener => {
      const tail = rest.slice(variableForm(listener).length + 1)
      const mechanism = MECHANISM_PREFIXES.find(each => tail.startsWith(`${variableForm(each)}_`))
      const plain = tail.slice(mechanism === undefined ? 0 : mechanism.length + 1).replaceAll('_', '.')
      const name = ['listener.name', listener, mechanism, plain].filter(part => part !== undefined).join('.')
      return { name: name.toLowerCase(), isSetting: Object.hasOwn(LISTENER_SETTINGS, plain.toLowerCase()) }
    })
  const found = candidates([...known, ...others]).find(({ isSetting }) => isSetting) ?? candidates(known)[0]
  return found?.name ?? null
}
