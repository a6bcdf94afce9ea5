// Reads settings from configuration files, environment variables and command-line flags.
import { ALIASES, classifyEntries, type Diagnostics, type Entry, type Settings, withoutQuotes } from './entries.ts'
import { listenerSettingOf } from './listener-settings.ts'
import { readProperties } from './read-properties.ts'
import { readYaml } from './read-yaml.ts'
import { environmentName, SETTING_NAMES } from './schema.ts'
import { didYouMean } from './suggest.ts'

/** Reads a YAML or `.properties` file. */
export async function readFile(path: string, text: string, diagnostics: Diagnostics): Promise<Settings> {
  const content = text.replace(/^\uFEFF/, '')
  // Most brokers have no file, and need not load the YAML parser, which is an eighth of all modules.
  if (content.trim() === '') return classifyEntries([], { allowsDuplicates: true }, diagnostics)
  if (!isProperties(path, content)) {
    return classifyEntries(
      await readYaml(path, content, diagnostics.problems),
      { allowsDuplicates: false },
      diagnostics
    )
  }
  const entries = readProperties(path, content).map(entry => ({ ...entry, text: withoutQuotes(entry.text) }))
  // As in Kafka, the last value wins, because users append overrides to the file.
  return classifyEntries(entries, { allowsDuplicates: true }, diagnostics)
}

/** Detects a `.properties` file by its extension, or by a first line such as `node.id=1`. */
function isProperties(path: string, text: string): boolean {
  const firstLine = /^[^\S\n]*(?![#!\s]|---).+$/m.exec(text)?.[0] ?? ''
  return /\.properties$/i.test(path) || /^\s*[\w.-]+\s*=/.test(firstLine)
}

/** Names the configuration file when no flag does. */
export const FILE_VARIABLE = 'STREAMBUS_CONFIG'
/** Names a file of defaults, such as those of a container image. Every other source overrides it. */
export const DEFAULTS_VARIABLE = 'STREAMBUS_DEFAULTS'
/** Enables debug logging, regardless of STREAMBUS_LOG_LEVEL. */
const DEBUG_VARIABLE = 'STREAMBUS_DEBUG'
const KAFKA_VARIABLES = 'STREAMBUS_KAFKA_VARIABLES'

/** Variables that begin with STREAMBUS_ but are not settings. */
const NON_SETTING_VARIABLES = [
  new RegExp(`^(${FILE_VARIABLE}|${DEFAULTS_VARIABLE}|${DEBUG_VARIABLE})$`),
  // The variables of the CLI and of docker/compose.yaml.
  /^STREAMBUS_(APPLY|BOOTSTRAP|ADMIN|BIND|COMMAND_CONFIG)$/,
  // STREAMBUS_KAFKA_VARIABLES, and the test and bench tools of this repository.
  /^STREAMBUS_((TEST|BENCH|COMPAT|KAFKA)_|(MINIO|CHROMIUM)$)/
]

function isNonSettingVariable(variable: string, text: string): boolean {
  return isServiceVariable(variable, text) || NON_SETTING_VARIABLES.some(pattern => pattern.test(variable))
}

/** Whether Kubernetes or a Docker link has set the variable for a service, such as `kafka` or `streambus-headless`. */
export function isServiceVariable(variable: string, text: string): boolean {
  // Kubernetes also sets STREAMBUS_PORT=tcp://10.0.0.1:9092, whereas STREAMBUS_PORT=9092 is a user's mistake.
  if (variable.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(text)) return true
  return /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(variable)
}

/** Whether the variables and files of Kafka's images are read. The StreamBus image turns this on. */
export function readsKafkaVariables(environment: Environment, problems: string[] = []): boolean {
  const text = withoutQuotes(environment[KAFKA_VARIABLES] ?? '').trim()
  if (!/^(true|1|false|0|)$/i.test(text)) {
    problems.push(`environment variable ${KAFKA_VARIABLES} is "${text}": must be true or false`)
  }
  return /^(true|1)$/i.test(text)
}

export type Environment = Readonly<Record<string, string | undefined>>

/** The broker security variables of Kafka's images. No client uses these variable names. */
const KAFKA_SECURITY_NAME =
  /^(AUTHORIZER_CLASS_NAME|SSL_CLIENT_AUTH|SASL_ENABLED_MECHANISMS|LISTENER_NAME_\w+_(?:SSL|SASL)_\w+)$/

/** The name, without `KAFKA_`, of a variable that enables security; null for any other variable. */
function kafkaSecurityName(variable: string, text: string): string | null {
  const [, name = ''] = /^KAFKA_(?:CFG_)?(.+)$/.exec(variable) ?? []
  if (name === 'LISTENERS') return /(?:SSL|SASL_PLAINTEXT):\/\//i.test(text) ? name : null
  if (name !== 'LISTENER_SECURITY_PROTOCOL_MAP') return KAFKA_SECURITY_NAME.test(name) && text !== '' ? name : null
  // Skip entries such as SSL:SSL, which are in Kafka's default map even if no listener uses them.
  const entries = withoutQuotes(text)
    .toUpperCase()
    .split(',')
    .map(entry => entry.split(':').map(part => part.trim()))
  return entries.some(([listener, protocol = '']) => listener !== protocol && /SSL|SASL/.test(protocol)) ? name : null
}

/** Reads the `STREAMBUS_*` variables. The names in `listeners` are needed to parse listener prefixes. */
export function readEnvironment(
  environment: Environment,
  diagnostics: Diagnostics,
  listeners: readonly string[] = []
): Settings {
  const names = new Map([...ALIASES.keys(), ...SETTING_NAMES].map(name => [environmentName(name), name]))
  const entries: Entry[] = []
  const readsKafka = readsKafkaVariables(environment, diagnostics.problems)
  for (const [variable, text] of Object.entries(environment)) {
    const securityName = readsKafka ? null : kafkaSecurityName(variable, text ?? '')
    if (securityName !== null && environment[environmentName(securityName)] === undefined) {
      const remedy = `set ${KAFKA_VARIABLES}=true, or rename it to ${environmentName(securityName)}`
      diagnostics.problems.push(`environment variable ${variable} is ignored: ${remedy}`)
    }
    if (text === undefined || !variable.startsWith(environmentName('')) || isNonSettingVariable(variable, text))
      continue
    const suffix = variable.slice(environmentName('').length)
    const name =
      names.get(variable) ?? listenerSettingOf(suffix, listeners) ?? suffix.toLowerCase().replaceAll('_', '.')
    entries.push({ name, text: withoutQuotes(text), where: `environment variable ${variable}` })
  }
  const unknown = ({ where }: Entry): string => {
    const variable = where.slice(where.lastIndexOf(' ') + 1)
    return `${where} is not a setting${didYouMean(variable, names.keys())}`
  }
  const settings = classifyEntries(entries, { allowsDuplicates: true, unknown }, diagnostics)
  const debugOverride = debugLevel(environment[DEBUG_VARIABLE] ?? '', diagnostics.problems)
  return debugOverride === null
    ? settings
    : { ...settings, rawValues: new Map([...settings.rawValues, ['log.level', debugOverride]]) }
}

function debugLevel(text: string, problems: string[]): { readonly text: string; readonly where: string } | null {
  const value = withoutQuotes(text).trim().toLowerCase()
  if (value === 'true' || value === '1') return { text: 'debug', where: `environment variable ${DEBUG_VARIABLE}` }
  if (value !== 'false' && value !== '0' && value !== '') {
    problems.push(`environment variable ${DEBUG_VARIABLE} is "${text}": must be true (log.level=debug) or false`)
  }
  return null
}

export function readFlags(flags: Readonly<Record<string, string>>, where: string, diagnostics: Diagnostics): Settings {
  const entries = Object.entries(flags).map(([name, text]) => ({
    name,
    text: withoutQuotes(text),
    where
  }))
  return classifyEntries(entries, { allowsDuplicates: true }, diagnostics)
}
