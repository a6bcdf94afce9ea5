// Derives the listeners as the Kafka images do, and rejects the cluster layouts that StreamBus cannot form.
import { controllerListeners, type Protocol, parseListeners } from '../listeners.ts'
import type { ImageVariables, SettingLookup } from './variables.ts'

const JOIN_REMEDY = 'set STREAMBUS_CLUSTER_JOIN to the host names of all brokers, on each of them'
const REPLICA_COUNT_SETTINGS = [
  'default.replication.factor',
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'min.insync.replicas'
]

export function deriveListeners(image: ImageVariables, lookup: SettingLookup, hasKafkaFile: boolean): void {
  if (lookup('advertised.listeners') === '') deriveFromHostName(image, lookup)
  const advertised = image.settings.get('advertised.listeners')
  // Listen on the advertised ports, except with KAFKA_CFG_ variables: Bitnami's image keeps port 9092.
  if (advertised?.variables[0] === 'KAFKA_ADVERTISED_LISTENERS') {
    image.setDefault('listeners', advertised.text.replaceAll(/:\/\/[^,]*:/g, '://:'), ...advertised.variables)
  }
  // Drop the StreamBus image's default of advertising localhost, which other containers cannot reach.
  const hasListeners = image.settings.has('listeners') || (hasKafkaFile && lookup('listeners') !== '')
  if ((hasListeners || image.isBitnami) && !image.defaults.has('advertised.listeners')) {
    image.setDefault('advertised.listeners', '')
  }
  // Older Bitnami images have this default. Without it, the controller's port would be open to clients.
  if (/\bCONTROLLER:/i.test(image.settings.get('listeners')?.text ?? '')) {
    image.setDefault('controller.listener.names', 'CONTROLLER')
  }
  const voters = image.settings.get('controller.quorum.voters')
  if (voters !== undefined) image.set(voters.name, voters.text.replaceAll('@:', '@localhost:'), ...voters.variables)
}

/** Derives the listeners from the legacy host name and port variables, which predate `listeners`. */
function deriveFromHostName(image: ImageVariables, lookup: SettingLookup): void {
  const variable = 'KAFKA_ADVERTISED_HOST_NAME'
  const listeners = lookup('listeners') || `PLAINTEXT://:${image.text('KAFKA_PORT') || '9092'}`
  const [, port] = /^PLAINTEXT:\/\/[^,]*:(\d+)$/i.exec(listeners) ?? []
  if (image.text(variable) === '' || port === undefined) return
  const address = `${image.text(variable)}:${image.text('KAFKA_ADVERTISED_PORT') || port}`
  if (lookup('listeners') === '') image.setDefault('listeners', listeners, 'KAFKA_PORT')
  image.setDefault('advertised.listeners', `PLAINTEXT://${address}`, variable, 'KAFKA_ADVERTISED_PORT')
}

/** The protocol of each client listener, by name. The caller reports invalid listeners. */
export function listenerProtocols(lookup: SettingLookup): ReadonlyMap<string, Protocol> {
  const list = (name: string): readonly string[] => lookup(name).match(/[^\s,][^,]*?(?=\s*(,|$))/g) ?? []
  const name = 'controller.listener.names'
  const { listeners, protocols } = parseListeners(
    {
      listeners: list('listeners'),
      'advertised.listeners': [],
      'listener.security.protocol.map': list('listener.security.protocol.map')
    },
    { excludedNames: controllerListeners(new Map([[name, { text: lookup(name) }]])), isPreset: false },
    []
  )
  return new Map(listeners.map((listener, i) => [listener.name, protocols[i] ?? 'PLAINTEXT']))
}

export function checkTopology(image: ImageVariables, lookup: SettingLookup, hasKafkaFile: boolean): void {
  for (const variable of image.names.filter(name => /(_ID|_VOTERS)_COMMAND$/.test(name) && image.text(name) !== '')) {
    image.problems.push(`environment variable ${variable} is a command, which is not run: set the value itself`)
  }
  const roles = image.settings.get('process.roles')
  if (roles !== undefined && !/broker/i.test(lookup('process.roles'))) {
    image.settings.delete('process.roles')
    const reason = `${roles.where} asks for a controller-only node, but every StreamBus node is a broker`
    image.problems.push(`${reason}: remove the controller services, and ${JOIN_REMEDY}`)
  }
  const isInFile = hasKafkaFile && lookup('zookeeper.connect') !== ''
  const zooKeeper = image.settings.get('zookeeper.connect')?.where ?? (isInFile ? 'server.properties' : undefined)
  const seedSettings = ['cluster.join', 'controller.quorum.voters', 'controller.quorum.bootstrap.servers']
  if (zooKeeper === undefined || seedSettings.some(name => lookup(name) !== '')) return
  // Brokers that are configured to find each other only through ZooKeeper would each create a separate cluster.
  const isMultiBroker =
    REPLICA_COUNT_SETTINGS.some(name => Number(lookup(name)) > 1) ||
    /^([2-9]|10+[2-9])$/.test(lookup('broker.id') || lookup('node.id'))
  if (isMultiBroker) {
    const reason = `brokers cannot find each other through ZooKeeper (${zooKeeper})`
    image.problems.push(`${reason}: ${JOIN_REMEDY}; for a single broker, remove the setting`)
  } else image.notes.push(`ZooKeeper is not used, and this broker runs alone. For a cluster, ${JOIN_REMEDY}`)
}
