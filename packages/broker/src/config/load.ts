// Loads the configuration from flags, environment and files, and reports all errors together.
import { type ClusterConfig, clusterConfig, clusterNotes } from './cluster-settings.ts'
import { ConfigErrors } from './errors.ts'
import { MOUNTED_PROPERTIES } from './kafka-image/files.ts'
import { readKafkaImage } from './kafka-image/read-image.ts'
import { listenerSetting } from './listener-settings.ts'
import {
  type Address,
  controllerListeners,
  type ListenerAddress,
  listenerNamesIn,
  type Protocol,
  parseAddress,
  parseListeners
} from './listeners.ts'
import { plainPath } from './paths.ts'
import { type ConfigValues, SETTING_NAMES, SETTINGS, type SettingName } from './schema.ts'
import { securityNotes } from './security-notes.ts'
import type { Setting } from './setting.ts'
import { type Findings, type Given, type Settings, textIn } from './sort-entries.ts'
import { type Environment, readEnvironment, readFile, readFlags, readsKafkaVariables } from './sources.ts'

/** Settings as the broker was started with; nothing in it changes. */
export interface Config {
  readonly values: ConfigValues
  /** Where each setting that was given came from, for people. What is missing has its default. */
  readonly sources: ReadonlyMap<SettingName, string>
  /** The settings whose value comes from the defaults file, which the operator has not chosen. */
  readonly presets: ReadonlySet<SettingName>
  /** Settings of Apache Kafka that were given and have no effect here. */
  readonly ignored: ReadonlyMap<string, Given>
  /** What may surprise the operator, in sentences. */
  readonly notes: readonly string[]
  readonly listeners: readonly ListenerAddress[]
  /** What the listener at the same position speaks. */
  readonly protocols: readonly Protocol[]
  /** Settings that were given for one listener alone, by their full name. */
  readonly ofListeners: ReadonlyMap<string, Given>
  /**
   * What clients of the listener at the same position are told; port 0: the bound one. An empty host: the address at
   * which the client has reached the broker.
   */
  readonly advertised: readonly Address[]
  /** Null when the admin port is turned off. */
  readonly adminListener: HttpAddress | null
  /** Null when the schema registry is served on the admin port alone. */
  readonly schemaRegistryListener: SchemaRegistryListener | null
  readonly cluster: ClusterConfig
  /** Initial SCRAM users from the variables of a Kafka image, as lines in the format of `scram.users.file`. */
  readonly scramUsers?: readonly string[]
}

export interface HttpAddress extends Address {
  /** Its address begins with https://. */
  readonly isTls: boolean
}

export interface SchemaRegistryListener extends HttpAddress {
  /** Nobody asked for it: another program may have the port. */
  readonly isPreset: boolean
}

export interface ConfigInput {
  /** Content of the configuration file: YAML, settings nested or dotted, or `.properties` as Kafka has them. */
  readonly fileText?: string
  /** For messages. */
  readonly filePath?: string
  /** A file of the same kinds that every other source wins over. */
  readonly defaults?: { readonly path: string; readonly text: string }
  /** STREAMBUS_LOG_RETENTION_MS and its like; other variables are left alone. */
  readonly environment?: Environment
  /** Reads the files that the variables of a Kafka image refer to. Throws the system's errors. Default: no files. */
  readonly readFile?: (path: string) => Uint8Array
  /** Settings by name. */
  readonly flags?: Readonly<Record<string, string>>
  /** For messages. Default: the command line. */
  readonly flagsFrom?: string
  /** The caller adds a cluster CA before the start, as `--secure` does, so its absence is no error. */
  readonly willHaveClusterCa?: boolean
}

/**
 * Precedence: flags, `STREAMBUS_*`, the variables of a Kafka image, the file, the defaults of a Kafka image, the
 * defaults. Throws ConfigErrors with everything that is wrong.
 */
export async function loadConfig(input: ConfigInput): Promise<Config> {
  const findings: Findings = { problems: [], notes: [] }
  const { defaults = { path: '', text: '' }, environment = {}, willHaveClusterCa = false } = input
  const preset = await readFile(defaults.path, defaults.text, findings)
  const file = await readFile(input.filePath ?? 'the configuration file', input.fileText ?? '', findings)
  const ofFlags: Findings = { problems: [], notes: [] }
  const flags = readFlags(input.flags ?? {}, input.flagsFrom ?? 'command line', ofFlags)
  const overrides = [readEnvironment(environment, { problems: [], notes: [] }), flags]
  const hasKafkaFile = MOUNTED_PROPERTIES.includes(input.filePath ?? '')
  const image = readsKafkaVariables(environment)
    ? readKafkaImage(
        { environment, readFile: input.readFile ?? noFile, preset, file, hasKafkaFile, overrides },
        findings
      )
    : null
  const weaker = image === null ? [preset, file] : [preset, image.defaults, file, image.variables]
  const listeners = listenerNamesIn(textIn([...weaker, ...overrides], 'listeners') ?? '')
  const layers = [...weaker, readEnvironment(environment, findings, listeners), flags]
  findings.problems.push(...ofFlags.problems)
  findings.notes.push(...ofFlags.notes)
  const given = new Map(layers.flatMap(layer => [...checked(layer, findings.problems)]))
  const ignored = new Map(layers.flatMap(layer => [...layer.ignored]))
  const ofListeners = new Map(layers.flatMap(layer => [...layer.ofListeners]))
  checkOfListeners(ofListeners, findings.problems)
  const isPreset = (name: SettingName): boolean => given.get(name) === preset.given.get(name)
  const config = assemble({ given, ofListeners, ignored }, { environment, isPreset, willHaveClusterCa }, findings)
  return image === null ? config : Object.freeze({ ...config, scramUsers: image.scramUsers })
}

function noFile(path: string): never {
  throw Object.assign(new Error(`${path} does not exist`), { code: 'ENOENT' })
}

interface Surroundings {
  readonly environment: Environment
  readonly isPreset: (name: SettingName) => boolean
  readonly willHaveClusterCa: boolean
}

/** Every value is checked, also one that is overridden: it is wrong all the same. */
function checked({ given }: Settings, problems: string[]): ReadonlyMap<SettingName, Given> {
  const sound = new Map(given)
  for (const [name, { text, where }] of given) {
    const setting = SETTINGS[name] as Setting<unknown>
    const parsed = setting.parse(text)
    if ('value' in parsed) continue
    const shown = setting.isSensitive ? 'a hidden value' : `"${setting.redact?.(text) ?? text}"`
    problems.push(`${name} is ${shown} (${where}): must be ${parsed.problem}`)
    sound.delete(name)
  }
  return sound
}

function checkOfListeners(given: ReadonlyMap<string, Given>, problems: string[]): void {
  for (const [name, { text, where }] of given) {
    const setting = listenerSetting(name)?.setting
    const parsed = setting?.parse(text)
    if (parsed === undefined || 'value' in parsed) continue
    const shown = setting?.isSensitive === true ? 'a hidden value' : `"${setting?.redact?.(text) ?? text}"`
    problems.push(`${name} is ${shown} (${where}): must be ${parsed.problem}`)
  }
}

function assemble(
  { given, ofListeners, ignored }: Settings,
  { environment, isPreset, willHaveClusterCa }: Surroundings,
  { problems, notes }: Findings
): Config {
  const entries = SETTING_NAMES.map(name => [name, valueOf(SETTINGS[name] as Setting<unknown>, given.get(name))])
  const parsed = Object.fromEntries(entries) as ConfigValues
  const values = Object.freeze({ ...parsed, ...paths(parsed, environment, problems) })
  const { listeners, protocols, advertised, ...ofController } = parseListeners(
    values,
    { without: controllerListeners(ignored), isPreset: isPreset('advertised.listeners') },
    problems
  )
  const adminListener = parseHttpListener('admin.listener', values, problems)
  const schemaListener = parseHttpListener('schema.registry.listener', values, problems)
  const schemaRegistryListener = schemaListener && {
    ...schemaListener,
    isPreset: isPreset('schema.registry.listener')
  }
  const others = listeners.map(({ name, ...address }) => ({ owner: `listener ${name}`, ...address }))
  checkPort('admin.listener', adminListener, others, problems)
  if (adminListener !== null) others.push({ owner: 'admin.listener', ...adminListener })
  if (schemaRegistryListener?.isPreset === false) {
    checkPort('schema.registry.listener', schemaRegistryListener, others, problems)
  }
  const portsTaken = [...others, ...(schemaRegistryListener === null ? [] : [schemaRegistryListener])].map(
    ({ port }) => port
  )
  const cluster = clusterConfig(
    { values, kafka: ignored, listeners, protocols, advertised, ...ofController, portsTaken, willHaveClusterCa },
    problems
  )
  checkDirectories(values['log.dirs'], problems)
  checkTracing(values, problems)
  if (values['remote.log.storage.system.enable'] && values['remote.storage.url'] === '') {
    problems.push('remote.log.storage.system.enable is true, but there is no object store: set remote.storage.url')
  }
  for (const name of ['offsets.topic.replication.factor', 'transaction.state.log.replication.factor'] as const) {
    if (values[name] === 0) problems.push(`${name} is 0: must be 1 or more, or -1 for the default`)
  }
  if (problems.length > 0) throw new ConfigErrors(problems)
  const sources = new Map([...given].map(([name, { where }]) => [name, where]))
  notes.push(...notesOn([...ignored.keys()].sort(), cluster), ...clusterNotes(cluster, sources))
  notes.push(...securityNotes({ values, listeners, protocols, ofListeners, cluster }, ofController.controller))
  return Object.freeze({
    values,
    sources,
    presets: new Set([...given.keys()].filter(isPreset)),
    ignored,
    notes,
    listeners,
    protocols,
    ofListeners,
    advertised,
    adminListener,
    schemaRegistryListener,
    cluster
  })
}

/** With seeds, these decide whether a single one is another broker, and where this one listens for the others. */
const ROLES_OF_KAFKA = ['process.roles', 'controller.listener.names']

/** `ignored`: names of Kafka's settings. Those of a quorum say who the other brokers are, if there are any. */
function notesOn(ignored: readonly string[], { seeds, seedSetting }: ClusterConfig): readonly string[] {
  const isUsed = (name: string): boolean => name === seedSetting || (seeds.length > 0 && ROLES_OF_KAFKA.includes(name))
  const names = ignored.filter(name => !isUsed(name))
  const notes = names.length === 0 ? [] : [`these Apache Kafka settings have no effect here: ${names.join(', ')}`]
  if (seeds.length === 0 && names.some(name => /^(process\.roles$|controller\.|zookeeper\.)/.test(name))) {
    notes.push(
      'the controller is built into every broker: no controller listener, separate quorum or ZooKeeper is needed'
    )
  }
  return notes
}

/** The settings that are paths, as they are meant. */
function paths(
  values: ConfigValues,
  environment: Environment,
  problems: string[]
): Pick<ConfigValues, 'log.dirs' | 'admin.tokens.file'> {
  const isWindows = process.platform === 'win32'
  const place = { home: environment[isWindows ? 'USERPROFILE' : 'HOME'] ?? environment['HOME'], isWindows }
  const meant = (name: SettingName, text: string): string => {
    const found = plainPath(text, place)
    if ('path' in found) return found.path
    problems.push(`${name} has ${JSON.stringify(text)}: ${found.problem}`)
    return text
  }
  return {
    'log.dirs': values['log.dirs'].map(directory => meant('log.dirs', directory)),
    'admin.tokens.file': meant('admin.tokens.file', values['admin.tokens.file'])
  }
}

function valueOf(setting: Setting<unknown>, given: Given | undefined): unknown {
  if (given === undefined) return setting.default
  const parsed = setting.parse(given.text)
  return 'value' in parsed ? parsed.value : setting.default
}

type HttpListener = 'admin.listener' | 'schema.registry.listener'

function parseHttpListener(name: HttpListener, values: ConfigValues, problems: string[]): HttpAddress | null {
  const text = values[name]
  if (text === '' || text.toLowerCase() === 'none') return null
  const [, protocol = '', rest = ''] = /^(https?:\/\/)?(.*)$/is.exec(text) ?? []
  const address = parseAddress(rest)
  if (address === null) {
    const example = SETTINGS[name].default
    problems.push(
      `${name} is "${text}": must be host:port, such as ${example}, with https:// before it for TLS, or none; port 0 … 65535`
    )
    return null
  }
  return { ...address, isTls: protocol.toLowerCase() === 'https://' }
}

/** Said here, because the start could only say that somebody has the port. */
function checkPort(
  name: HttpListener,
  address: Address | null,
  others: readonly (Address & { readonly owner: string })[],
  problems: string[]
): void {
  const same = others.find(({ host, port }) => port !== 0 && port === address?.port && host === address.host)
  if (same !== undefined) problems.push(`${name} uses the same port as ${same.owner}: choose another port`)
}

/** Spans are made of the times that metrics take of requests. */
function checkTracing(values: ConfigValues, problems: string[]): void {
  const endpoint = values['tracing.otlp.endpoint']
  if (endpoint !== '' && !URL.canParse(endpoint)) {
    problems.push(`tracing.otlp.endpoint is "${endpoint}": must be a URL such as http://localhost:4318, port 1 … 65535`)
  }
  if (values['metrics.enabled'] || endpoint === '') return
  problems.push(
    `tracing.otlp.endpoint is "${endpoint}", but tracing requires metrics.enabled=true: remove one of the two settings`
  )
}

function checkDirectories(directories: readonly string[], problems: string[]): void {
  if (directories.length === 0) problems.push('log.dirs is empty: set at least one directory')
  const seen = new Set<string>()
  for (const directory of directories) {
    const plain = directory.replace(/^(\.\/)+(?=.)|(?<=.)\/+$/g, '')
    if (seen.has(plain)) problems.push(`log.dirs has ${directory} twice: list each directory once`)
    seen.add(plain)
  }
}
