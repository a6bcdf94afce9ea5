// The settings of a test broker: the test defaults, and ports that stay the same across restarts.

import { freePortExcept } from '@streambus/base/free-port'
import type { Addresses } from '@streambus/broker'
import { controllerListeners, parseListener, splitList, withListenerPort } from '@streambus/broker/config'

export type Settings = Readonly<Record<string, string>>

const LISTENER_SETTINGS = ['listeners', 'admin.listener', 'schema.registry.listener', 'http.listener'] as const

const hasAnyPort = (listener: string): boolean => parseListener(listener)?.port === 0

export function testDefaults(host: string): Settings {
  const address = host.includes(':') ? `[${host}]:0` : `${host}:0`
  return {
    listeners: `PLAINTEXT://${address}`,
    'admin.listener': address,
    // The admin port also serves the schema registry.
    'schema.registry.listener': 'none',
    // A single broker needs no inter-broker listener. `startCluster` overrides this setting.
    'cluster.listener': 'none',
    // Do not wait for an existing cluster to contact this broker: none can know its newly chosen port.
    'cluster.discovery.ms': '0',
    // Tests need fresh metrics on every scrape.
    'metrics.cache.ms': '0',
    // Tests delete many topics, whose files would fill a disk in memory.
    'delete.topic.retention.ms': '0',
    'group.initial.rebalance.delay.ms': '0'
  }
}

/** The port of each listener in `settings`. */
export function configuredPorts(settings: Readonly<Record<string, unknown>> = {}): number[] {
  const values = [...LISTENER_SETTINGS, 'cluster.listener'].map(name => [settings[name]].join())
  return values.flatMap(splitList).flatMap(listener => parseListener(listener)?.port ?? [])
}

/** The addresses of the client listeners, whose ports must not be 0. Omits the HTTP listeners. */
export function configuredAddresses(settings: Settings): Addresses {
  const kafka = splitList(settings['listeners'] ?? '').flatMap(listener => parseListener(listener) ?? [])
  return { kafka, admin: null, schemaRegistry: null, http: null, logDirs: [] }
}

/** Replaces each port 0 with a free port, for brokers that register their addresses before they listen. */
export function withFreePorts(allSettings: readonly Settings[]): Promise<Settings[]> {
  const taken = allSettings.flatMap(configuredPorts)
  return Promise.all(
    allSettings.map(async settings => {
      const items = LISTENER_SETTINGS.flatMap(name => splitList(settings[name] ?? ''))
      const ports = await Promise.all(items.filter(hasAnyPort).map(() => freePortExcept(taken)))
      return withPorts(settings, () => ports.pop())
    })
  )
}

/** Replaces each port 0 with the port that the broker has bound. */
export function withBoundPorts(settings: Settings, { kafka, admin, schemaRegistry, http }: Addresses): Settings {
  const name = 'controller.listener.names'
  const controllers = controllerListeners(new Map([[name, { text: settings[name] ?? '' }]]))
  const clientAddresses = [...kafka]
  const boundAddresses = {
    // A controller listener is not among the bound client listeners.
    listeners: splitList(settings['listeners'] ?? '').map(listener =>
      controllers.has(parseListener(listener)?.name ?? '') ? null : clientAddresses.shift()
    ),
    'admin.listener': [admin],
    'schema.registry.listener': [schemaRegistry],
    'http.listener': [http]
  }
  return withPorts(settings, (setting, index) => boundAddresses[setting][index]?.port)
}

type PortOf = (name: (typeof LISTENER_SETTINGS)[number], index: number) => number | undefined

function withPorts(settings: Settings, portOf: PortOf): Settings {
  const listenerEntries = LISTENER_SETTINGS.filter(name => name in settings).map(name => {
    const items = splitList(settings[name] ?? '')
    const withPort = (item: string, index: number): string =>
      hasAnyPort(item) ? withListenerPort(item, portOf(name, index) ?? 0) : item
    return [name, items.map(withPort).join(',')]
  })
  return { ...settings, ...Object.fromEntries(listenerEntries) }
}
