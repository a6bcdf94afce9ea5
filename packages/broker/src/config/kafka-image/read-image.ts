// Reads the configuration of a container that was set up for the Apache, Confluent or Bitnami image of Kafka.
import { ALIASES, classifyEntries, type Diagnostics, rawTextOf, type Settings } from '../entries.ts'
import { listenerNamesIn } from '../listeners.ts'
import type { Environment } from '../sources.ts'
import { chooseDataDirectory } from './data-directory.ts'
import { readSasl } from './sasl.ts'
import { readSettings } from './setting-names.ts'
import { readTls } from './tls.ts'
import { checkTopology, deriveListeners, listenerProtocols } from './topology.ts'
import { ImageVariables, type ReadFile, type SettingLookup } from './variables.ts'

export interface ImageInput {
  readonly environment: Environment
  readonly readFile: ReadFile
  /** The defaults of the StreamBus image. */
  readonly preset: Settings
  /** The configuration file, which the variables override. */
  readonly file: Settings
  /** Whether the configuration file is mounted where a Kafka image expects it. */
  readonly hasKafkaFile: boolean
  /** `STREAMBUS_*` variables and flags, lowest precedence first. */
  readonly overrides: readonly Settings[]
}

export interface ImageSettings {
  /** The image's defaults, which the configuration file overrides. */
  readonly defaults: Settings
  /** The settings from variables, which override the configuration file. */
  readonly variables: Settings
  /** Lines in the format of `scram.users.file`. */
  readonly scramUsers: readonly string[]
}

/** Kafka settings that StreamBus lacks, but reads to find its inter-broker listener and the other brokers. */
const QUORUM_SETTINGS = /^(process\.roles|controller\.(listener\.names|quorum\.(voters|bootstrap\.servers)))$/
const LOCAL_ADMIN = '127.0.0.1:8080'

export function readKafkaImage(input: ImageInput, diagnostics: Diagnostics): ImageSettings {
  const { environment, readFile, preset, file, hasKafkaFile, overrides } = input
  const image = new ImageVariables(environment, readFile)
  const overrideOf = (name: string): string | undefined => rawTextOf(overrides, ALIASES.get(name)?.name ?? name)
  const lookup: SettingLookup = name =>
    overrideOf(name) ??
    image.settings.get(name)?.text ??
    rawTextOf([file], name) ??
    image.defaults.get(name)?.text ??
    ''
  const listeners = image.names.filter(name => name.endsWith('_LISTENERS')).map(name => image.text(name))
  readSettings(image, listenerNamesIn([lookup('listeners'), ...listeners].join(',')))
  for (const variable of ['KAFKA_CLUSTER_ID', 'CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID']) {
    const clusterId = image.textOrFile(variable)
    // Kafka accepts Base64 with padding.
    image.set('cluster.id', clusterId.text.replace(/=+$/, ''), clusterId.variable)
  }
  deriveListeners(image, lookup, hasKafkaFile)
  checkTopology(image, lookup, hasKafkaFile)
  const scramUsers = readSecurity(image, lookup, input)
  const directory = rawTextOf([preset], 'log.dirs')
  if (directory !== undefined) chooseDataDirectory(image, { preset: directory, hasKafkaFile, lookup, readFile })
  if (image.text('KAFKA_CREATE_TOPICS') !== '') {
    image.notes.push('KAFKA_CREATE_TOPICS creates no topics: list them in a file, and name it in STREAMBUS_APPLY')
  }

  // An overridden value is not checked, so that a STREAMBUS_ variable can replace an unsupported one.
  const settings = [...image.settings.values()].filter(({ name }) => overrideOf(name) === undefined)
  const defaults = [...image.defaults.values()].filter(({ name, text }) => lookup(name) === text)
  const rules = { allowsDuplicates: true }
  const layers = {
    defaults: classifyEntries(defaults, rules, diagnostics),
    variables: classifyEntries(settings, rules, diagnostics)
  }
  const effectiveSettings = settings.filter(
    ({ name }) => !layers.variables.ignored.has(name) || QUORUM_SETTINGS.test(name)
  )
  const usedVariables = new Set([
    ...image.usedVariables,
    ...[...effectiveSettings, ...defaults].flatMap(({ variables }) => variables)
  ])
  const overriddenSettings = [...image.settings.values()].filter(entry => !settings.includes(entry))
  diagnostics.problems.push(...new Set(image.problems))
  diagnostics.notes.push(
    ...variableNotes(image.names, usedVariables, new Set(overriddenSettings.flatMap(({ variables }) => variables)))
  )
  diagnostics.notes.push(...image.notes)
  return { ...layers, scramUsers }
}

/** Returns the initial SCRAM users. */
function readSecurity(
  image: ImageVariables,
  lookup: SettingLookup,
  { preset, hasKafkaFile }: ImageInput
): readonly string[] {
  const protocols = [...listenerProtocols(lookup)]
  const listenersUsing = (layer: string): readonly string[] =>
    protocols.filter(([, protocol]) => protocol.includes(layer)).map(([name]) => name)
  const isSecured = protocols.some(([, protocol]) => protocol !== 'PLAINTEXT')
  if (!isSecured && /^(no|false|0)$/i.test(image.text('ALLOW_PLAINTEXT_LISTENER'))) {
    image.problems.push('ALLOW_PLAINTEXT_LISTENER forbids plaintext, but no listener uses TLS or SASL')
  }
  // The conventions of the Kafka images do not apply to a configuration that was written for StreamBus.
  if (image.settings.size === 0 && !hasKafkaFile) return []
  if ((isSecured || lookup('authorizer.class.name') !== '') && rawTextOf([preset], 'admin.listener') !== undefined) {
    // Keep the admin and schema registry ports off the network. Kafka images have no such ports, so a configuration
    // written for them does not secure these.
    image.setDefault('admin.listener', LOCAL_ADMIN)
    image.setDefault('schema.registry.listener', 'none')
    if (lookup('admin.listener') === LOCAL_ADMIN) {
      image.notes.push(
        'the admin port is bound to loopback, because the Kafka listeners are secured: see admin.listener'
      )
    }
  }
  readTls(image, listenersUsing('SSL'))
  return readSasl(image, listenersUsing('SASL'), lookup)
}

/** Lists the used, overridden and ignored variables, by name only, because any value may be a secret. */
function variableNotes(
  names: readonly string[],
  usedNames: ReadonlySet<string>,
  overriddenNames: ReadonlySet<string>
): string[] {
  const groups = Object.groupBy(names, name => {
    if (overriddenNames.has(name)) return 'overridden'
    return usedNames.has(name) ? 'used' : 'ignored'
  })
  return (['used', 'overridden', 'ignored'] as const).flatMap(kind => {
    const group = groups[kind]
    return group === undefined ? [] : [`Kafka variables ${kind}: ${group.join(', ')}`]
  })
}
