// Loads the configuration from flags, environment and files, and reports all errors together.
import { type ClusterConfig, clusterConfig, clusterWarnings } from './cluster-settings.ts'
import { type Diagnostics, type RawValue, rawTextOf, type Settings } from './entries.ts'
import { ConfigErrors } from './errors.ts'
import { readKafkaImage } from './kafka-image/read-image.ts'
import { MOUNTED_PROPERTIES } from './kafka-image/variables.ts'
import { listenerSetting, securityWarnings } from './listener-settings.ts'
import {
  type Address,
  controllerListeners,
  type ListenerAddress,
  listenerNamesIn,
  type Protocol,
  parseAddress,
  parseListeners
} from './listeners.ts'
import { readTracing, type TraceExport, type Tracing } from './otel/trace-export.ts'
import { type ConfigValues, SETTING_NAMES, SETTINGS, type SettingName } from './schema.ts'
import type { Setting } from './setting.ts'
import { ENDPOINT_FROM_ENVIRONMENT } from './settings/tracing.ts'
import { type Environment, readEnvironment, readFile, readFlags, readsKafkaVariables } from './sources.ts'

/** The broker's static configuration, which is immutable. */
export interface Config {
  readonly values: ConfigValues
  /** The location of each configured setting, for messages. All other settings have their defaults. */
  readonly sources: ReadonlyMap<SettingName, string>
  /** The settings whose value comes from the defaults file, which the operator has not chosen. */
  readonly presets: ReadonlySet<SettingName>
  /** The configured Apache Kafka settings that have no effect in StreamBus. */
  readonly ignored: ReadonlyMap<string, RawValue>
  /** Warnings about the configuration, for the operator. */
  readonly notes: readonly string[]
  readonly listeners: readonly ListenerAddress[]
  /** The security protocol of each listener, by index. */
  readonly protocols: readonly Protocol[]
  /** The listener-prefixed settings, by their full name. */
  readonly ofListeners: ReadonlyMap<string, RawValue>
  /**
   * The advertised address of each listener, by index. Port 0 means the bound port, and an empty host means the address
   * that the client connected to.
   */
  readonly advertised: readonly Address[]
  /** The address of the admin port, or null if the port is disabled. */
  readonly adminListener: HttpAddress | null
  /** The schema registry's own port, or null if the registry is served only on the admin port. */
  readonly schemaRegistryListener: SchemaRegistryListener | null
  /** The address of the HTTP gateway, or null if it is disabled. */
  readonly httpListener: HttpAddress | null
  readonly cluster: ClusterConfig
  /** Initial SCRAM users from the variables of a Kafka image, as lines in the format of `scram.users.file`. */
  readonly scramUsers?: readonly string[]
  /** Where and how spans are exported. Absent if tracing is disabled. */
  readonly traceExport?: TraceExport
}

export interface HttpAddress extends Address {
  /** Whether the address begins with https://. */
  readonly isTls: boolean
}

export interface SchemaRegistryListener extends HttpAddress {
  /** Whether the address is a default. The broker then tolerates that the port is in use. */
  readonly isPreset: boolean
}

export interface ConfigInput {
  /** The content of the configuration file: YAML with nested or dotted names, or Kafka's `.properties` format. */
  readonly fileText?: string
  /** The file's path, for messages. */
  readonly filePath?: string
  /** A YAML or `.properties` file that every other source overrides. */
  readonly defaults?: { readonly path: string; readonly text: string }
  /**
   * The environment, for variables such as STREAMBUS_LOG_RETENTION_MS. Unrelated variables are ignored. Default: none,
   * except that tracing, if it is enabled, uses the process's `OTEL_*` variables.
   */
  readonly environment?: Environment
  /** Reads the files that environment variables refer to. Throws the system's errors. Default: no files. */
  readonly readFile?: (path: string) => Uint8Array
  /** The settings from command-line flags, by name. */
  readonly flags?: Readonly<Record<string, string>>
  /** The source of `flags`, for messages. Default: the command line. */
  readonly flagsFrom?: string
  /** Whether the caller adds a cluster CA before startup, as `--secure` does. A missing CA is then not an error. */
  readonly willHaveClusterCa?: boolean
}

/**
 * Precedence: flags, `STREAMBUS_*`, the variables of a Kafka image, the file, the defaults of a Kafka image, the
 * defaults. Throws ConfigErrors with everything that is wrong.
 */
export async function loadConfig(input: ConfigInput): Promise<Config> {
  const diagnostics: Diagnostics = { problems: [], notes: [] }
  const { defaults = { path: '', text: '' }, environment = {}, willHaveClusterCa = false } = input
  const preset = await readFile(defaults.path, defaults.text, diagnostics)
  const file = await readFile(input.filePath ?? 'the configuration file', input.fileText ?? '', diagnostics)
  const flagDiagnostics: Diagnostics = { problems: [], notes: [] }
  const flags = readFlags(input.flags ?? {}, input.flagsFrom ?? 'command line', flagDiagnostics)
  const overrides = [readEnvironment(environment, { problems: [], notes: [] }), flags]
  const hasKafkaFile = MOUNTED_PROPERTIES.includes(input.filePath ?? '')
  const image = readsKafkaVariables(environment)
    ? readKafkaImage(
        { environment, readFile: input.readFile ?? throwFileNotFound, preset, file, hasKafkaFile, overrides },
        diagnostics
      )
    : null
  const baseLayers = image === null ? [preset, file] : [preset, image.defaults, file, image.variables]
  const listeners = listenerNamesIn(rawTextOf([...baseLayers, ...overrides], 'listeners') ?? '')
  const layers = [...baseLayers, readEnvironment(environment, diagnostics, listeners), flags]
  diagnostics.problems.push(...flagDiagnostics.problems)
  diagnostics.notes.push(...flagDiagnostics.notes)
  const rawValues = new Map(layers.flatMap(layer => [...validSettings(layer, diagnostics.problems)]))
  const ignored = new Map(layers.flatMap(layer => [...layer.ignored]))
  const ofListeners = new Map(layers.flatMap(layer => [...layer.ofListeners]))
  checkListenerOverrides(ofListeners, diagnostics.problems)
  const isPreset = (name: SettingName): boolean => rawValues.get(name) === preset.rawValues.get(name)
  const { traceExport, sampleRatio } = loadTracing(input, rawValues, diagnostics)
  if (sampleRatio !== null) rawValues.set('tracing.sample.ratio', sampleRatio)
  const config = buildConfig(
    { rawValues, ofListeners, ignored },
    { environment, isPreset, willHaveClusterCa },
    diagnostics
  )
  return Object.freeze({
    ...config,
    ...(image !== null && { scramUsers: image.scramUsers }),
    ...(traceExport !== null && { traceExport })
  })
}

function loadTracing(
  input: ConfigInput,
  rawValues: ReadonlyMap<SettingName, RawValue>,
  { problems, notes }: Diagnostics
): Omit<Tracing, 'notes'> {
  const endpoint = valueOf(SETTINGS['tracing.otlp.endpoint'], rawValues.get('tracing.otlp.endpoint')) as string
  if (endpoint !== '' && endpoint !== ENDPOINT_FROM_ENVIRONMENT && !URL.canParse(endpoint)) {
    problems.push(`tracing.otlp.endpoint is "${endpoint}": must be a URL such as http://localhost:4318, port 1 … 65535`)
    return { traceExport: null, sampleRatio: null }
  }
  const tracing = readTracing({
    endpoint,
    hasSampleRatio: rawValues.has('tracing.sample.ratio'),
    environment: input.environment ?? (endpoint === '' ? {} : process.env),
    readFile: input.readFile ?? throwFileNotFound
  })
  notes.push(...tracing.notes)
  return tracing
}

function throwFileNotFound(path: string): never {
  throw Object.assign(new Error(`${path} does not exist`), { code: 'ENOENT' })
}

interface LoadContext {
  readonly environment: Environment
  readonly isPreset: (name: SettingName) => boolean
  readonly willHaveClusterCa: boolean
}

/** Returns the valid settings of one source, and reports the invalid ones even if another source overrides them. */
function validSettings({ rawValues }: Settings, problems: string[]): ReadonlyMap<SettingName, RawValue> {
  const validValues = new Map(rawValues)
  for (const [name, { text, where }] of rawValues) {
    const setting = SETTINGS[name] as Setting<unknown>
    const parsed = setting.parse(text)
    if ('value' in parsed) continue
    const displayValue = setting.isSensitive ? 'a hidden value' : `"${setting.redact?.(text) ?? text}"`
    problems.push(`${name} is ${displayValue} (${where}): must be ${parsed.problem}`)
    validValues.delete(name)
  }
  return validValues
}

function checkListenerOverrides(rawValues: ReadonlyMap<string, RawValue>, problems: string[]): void {
  for (const [name, { text, where }] of rawValues) {
    const setting = listenerSetting(name)?.setting
    const parsed = setting?.parse(text)
    if (parsed === undefined || 'value' in parsed) continue
    const displayValue = setting?.isSensitive === true ? 'a hidden value' : `"${setting?.redact?.(text) ?? text}"`
    problems.push(`${name} is ${displayValue} (${where}): must be ${parsed.problem}`)
  }
}

function buildConfig(
  { rawValues, ofListeners, ignored }: Settings,
  { environment, isPreset, willHaveClusterCa }: LoadContext,
  { problems, notes }: Diagnostics
): Config {
  const entries = SETTING_NAMES.map(name => [name, valueOf(SETTINGS[name] as Setting<unknown>, rawValues.get(name))])
  const parsedValues = Object.fromEntries(entries) as ConfigValues
  const values = Object.freeze({ ...parsedValues, ...expandPaths(parsedValues, environment, problems) })
  const { listeners, protocols, advertised, ...controllerInfo } = parseListeners(
    values,
    { excludedNames: controllerListeners(ignored), isPreset: isPreset('advertised.listeners') },
    problems
  )
  const adminListener = parseHttpListener('admin.listener', values, problems)
  const schemaListener = parseHttpListener('schema.registry.listener', values, problems)
  const schemaRegistryListener = schemaListener && {
    ...schemaListener,
    isPreset: isPreset('schema.registry.listener')
  }
  const otherListeners = listeners.map(({ name, ...address }) => ({ owner: `listener ${name}`, ...address }))
  checkPort('admin.listener', adminListener, otherListeners, problems)
  if (adminListener !== null) otherListeners.push({ owner: 'admin.listener', ...adminListener })
  const httpListener = parseHttpListener('http.listener', values, problems)
  checkPort('http.listener', httpListener, otherListeners, problems)
  if (httpListener !== null) otherListeners.push({ owner: 'http.listener', ...httpListener })
  if (schemaRegistryListener?.isPreset === false) {
    checkPort('schema.registry.listener', schemaRegistryListener, otherListeners, problems)
    otherListeners.push({ owner: 'schema.registry.listener', ...schemaRegistryListener })
  }
  const portsTaken = [...otherListeners, ...(schemaRegistryListener === null ? [] : [schemaRegistryListener])].map(
    ({ port }) => port
  )
  const cluster = clusterConfig(
    { values, kafka: ignored, listeners, protocols, advertised, ...controllerInfo, portsTaken, willHaveClusterCa },
    problems
  )
  if (cluster.listener?.isPreset === false) checkPort('cluster.listener', cluster.listener, otherListeners, problems)
  checkDirectories(values['log.dirs'], problems)
  checkTracing(values, problems)
  if (values['remote.log.storage.system.enable'] && values['remote.storage.url'] === '') {
    problems.push('remote.log.storage.system.enable is true, but there is no object store: set remote.storage.url')
  }
  for (const name of ['offsets.topic.replication.factor', 'transaction.state.log.replication.factor'] as const) {
    if (values[name] === 0) problems.push(`${name} is 0: must be 1 or more, or -1 for the default`)
  }
  if (problems.length > 0) throw new ConfigErrors(problems)
  const sources = new Map([...rawValues].map(([name, { where }]) => [name, where] as const))
  notes.push(...ignoredSettingNotes([...ignored.keys()].sort(), cluster), ...clusterWarnings(cluster, sources))
  notes.push(...securityWarnings({ values, listeners, protocols, ofListeners, cluster }, controllerInfo.controller))
  return Object.freeze({
    values,
    sources,
    presets: new Set([...rawValues.keys()].filter(isPreset)),
    ignored,
    notes,
    listeners,
    protocols,
    ofListeners,
    advertised,
    adminListener,
    schemaRegistryListener,
    httpListener,
    cluster
  })
}

/**
 * Kafka settings that are used only if seed brokers are configured. They determine this broker's inter-broker port, and
 * whether a seed address is its own.
 */
const KAFKA_ROLE_SETTINGS = ['process.roles', 'controller.listener.names']

/** Warns of ignored Kafka settings, except for the quorum settings that were used to find other brokers. */
function ignoredSettingNotes(ignored: readonly string[], { seeds, seedSetting }: ClusterConfig): readonly string[] {
  const isUsed = (name: string): boolean =>
    name === seedSetting || (seeds.length > 0 && KAFKA_ROLE_SETTINGS.includes(name))
  const names = ignored.filter(name => !isUsed(name))
  const notes = names.length === 0 ? [] : [`these Apache Kafka settings have no effect here: ${names.join(', ')}`]
  if (seeds.length === 0 && names.some(name => /^(process\.roles$|controller\.|zookeeper\.)/.test(name))) {
    notes.push(
      'the controller is built into every broker: no controller listener, separate quorum or ZooKeeper is needed'
    )
  }
  return notes
}

/** Validates and expands the settings that are paths. */
function expandPaths(
  values: ConfigValues,
  environment: Environment,
  problems: string[]
): Pick<ConfigValues, 'log.dirs' | 'admin.tokens.file'> {
  const isWindows = process.platform === 'win32'
  const pathContext = { home: environment[isWindows ? 'USERPROFILE' : 'HOME'] ?? environment['HOME'], isWindows }
  const expand = (name: SettingName, text: string): string => {
    const result = expandPath(text, pathContext)
    if ('path' in result) return result.path
    problems.push(`${name} has ${JSON.stringify(text)}: ${result.problem}`)
    return text
  }
  return {
    'log.dirs': values['log.dirs'].map(directory => expand('log.dirs', directory)),
    'admin.tokens.file': expand('admin.tokens.file', values['admin.tokens.file'])
  }
}

function valueOf(setting: Setting<unknown>, rawValue: RawValue | undefined): unknown {
  if (rawValue === undefined) return setting.default
  const parsed = setting.parse(rawValue.text)
  return 'value' in parsed ? parsed.value : setting.default
}

type HttpListener = 'admin.listener' | 'schema.registry.listener' | 'http.listener'

function parseHttpListener(name: HttpListener, values: ConfigValues, problems: string[]): HttpAddress | null {
  const text = values[name]
  if (text === '' || text.toLowerCase() === 'none') return null
  const [, protocol = '', hostAndPort = ''] = /^(https?:\/\/)?(.*)$/is.exec(text) ?? []
  const address = parseAddress(hostAndPort)
  if (address === null) {
    const example = name === 'http.listener' ? '127.0.0.1:8082' : SETTINGS[name].default
    problems.push(
      `${name} is "${text}": must be host:port, such as ${example}, with https:// before it for TLS, or none; port 0 … 65535`
    )
    return null
  }
  return { ...address, isTls: protocol.toLowerCase() === 'https://' }
}

/** Detects a port conflict early, because a failed bind could not name the other listener. */
function checkPort(
  name: HttpListener | 'cluster.listener',
  address: Address | null,
  otherListeners: readonly (Address & { readonly owner: string })[],
  problems: string[]
): void {
  const conflict = otherListeners.find(
    ({ host, port }) => port !== 0 && port === address?.port && host === address.host
  )
  if (conflict !== undefined) problems.push(`${name} uses the same port as ${conflict.owner}: choose another port`)
}

/** Tracing requires metrics, because spans are built from the request timestamps that are recorded for metrics. */
function checkTracing(values: ConfigValues, problems: string[]): void {
  const endpoint = values['tracing.otlp.endpoint']
  if (values['metrics.enabled'] || endpoint === '') return
  problems.push(
    `tracing.otlp.endpoint is "${endpoint}", but tracing requires metrics.enabled=true: remove one of the two settings`
  )
}

function checkDirectories(directories: readonly string[], problems: string[]): void {
  if (directories.length === 0) problems.push('log.dirs is empty: set at least one directory')
  const seenPaths = new Set<string>()
  for (const directory of directories) {
    const normalizedPath = directory.replace(/^(\.\/)+(?=.)|(?<=.)\/+$/g, '')
    if (seenPaths.has(normalizedPath)) problems.push(`log.dirs has ${directory} twice: list each directory once`)
    seenPaths.add(normalizedPath)
  }
}

export interface PathContext {
  /** The user's home directory, where it is known. */
  readonly home: string | undefined
  readonly isWindows: boolean
}

/** `file:///C:/data` → `C:/data`, and `~\data` → `~/data`. Windows accepts either separator. */
function normalizeWindowsPath(text: string): string {
  return text.replace(/^file:\/\/(\/(?=[A-Za-z]:)|(?=\/))/, '').replace(/^~\\/, '~/')
}

/** Expands `~` and `file://` in a path, or returns the reason why the path is clearly mistyped. */
export function expandPath(
  text: string,
  { home, isWindows }: PathContext
): { readonly path: string } | { readonly problem: string } {
  const path = isWindows ? normalizeWindowsPath(text) : text.replace(/^file:\/\/(?=\/)/, '')
  if (/["'“”„‘’]$|^["'“”„‘’]/u.test(path)) return { problem: 'it begins or ends with a quote: remove it' }
  if (/^\[|\]$/.test(path))
    return { problem: 'it begins or ends with a bracket: separate directories with commas only' }
  if (/\p{Cc}/u.test(path)) return { problem: 'it has a line break or another control character: remove it' }
  if (/^\$|\$\{|^%\w+%/.test(path)) return { problem: 'variables are not expanded: use the full path' }
  if (!isWindows && /^[A-Za-z]:([\\/]|$)|^\\\\/.test(path)) {
    return { problem: 'it is a Windows path, but this system is not Windows' }
  }
  if (/^\w{2,}:\/\//.test(path)) return { problem: 'it is a URL, not a local directory' }
  if (path.includes(';') || (!isWindows && /^\/.*:\//.test(path))) {
    return { problem: 'it looks like several paths: separate them with commas' }
  }
  if (path !== '~' && !path.startsWith('~/')) return { path }
  if (home === undefined || home === '')
    return { problem: 'the home directory is unknown (HOME is not set): use the full path' }
  return { path: home.replace(/\/+$/, '') + path.slice(1) }
}
