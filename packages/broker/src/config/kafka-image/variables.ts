// Reads the variables and mounted files of a Kafka image, and collects the settings that are derived from them.
import { type Entry, withoutQuotes } from '../entries.ts'
import { type Environment, isServiceVariable } from '../sources.ts'

export interface VariableEntry extends Entry {
  readonly variables: readonly string[]
}

/** Matches the Kafka images' environment variables whose names do not start with `KAFKA_`. */
const UNPREFIXED_VARIABLES =
  /^(CLUSTER_ID|ALLOW_PLAINTEXT_LISTENER|EXTRA_ARGS|JMX_PORT|BROKER_ID_COMMAND|CONFLUENT_\w+)$/

export class ImageVariables {
  /** The names of the image's variables that are set, sorted. */
  readonly names: readonly string[]
  /** The settings derived from variables, by name. They override configuration files. */
  readonly settings = new Map<string, VariableEntry>()
  /** Defaults of the Kafka image, by name. Every source but StreamBus's own defaults overrides them. */
  readonly defaults = new Map<string, VariableEntry>()
  /** Variables that had an effect without becoming a setting. */
  readonly usedVariables = new Set<string>()
  readonly problems: string[] = []
  readonly notes: string[] = []
  readonly #environment: Environment
  readonly #readFile: ReadFile

  constructor(environment: Environment, readFile: ReadFile) {
    const definedNames = Object.entries(environment)
      .filter(([name, text]) => text !== undefined && !isServiceVariable(name, text))
      .map(([name]) => name)
    // Without any KAFKA_* variable, assume that a general name such as CLUSTER_ID belongs to another program.
    const hasKafkaVariables = definedNames.some(name => name.startsWith('KAFKA_'))
    this.names = hasKafkaVariables
      ? definedNames.filter(name => name.startsWith('KAFKA_') || UNPREFIXED_VARIABLES.test(name)).sort()
      : []
    this.#environment = environment
    this.#readFile = readFile
  }

  get isBitnami(): boolean {
    return this.names.some(name => /^KAFKA_(CFG_|CLIENT_(USERS|PASSWORDS))/.test(name))
  }

  /** The variable's value, or an empty string if it is not set. */
  text(variable: string): string {
    return this.names.includes(variable) ? withoutQuotes(this.#environment[variable] ?? '').trim() : ''
  }

  /** As in Bitnami's image, `NAME_FILE` names a file with the value and overrides `NAME`. */
  textOrFile(name: string): { readonly text: string; readonly variable: string } {
    const variable = `${name}_FILE`
    if (this.text(variable) === '') return { text: this.text(name), variable: name }
    return { text: this.readSecretFile(this.text(variable), variable), variable }
  }

  /** The file's text without its final line break. An unreadable file is reported in `problems`. */
  readSecretFile(path: string, variable: string): string {
    try {
      return Buffer.from(this.#readFile(path))
        .toString('utf8')
        .replace(/^\uFEFF|[\r\n]+$/g, '')
    } catch (error) {
      const { code = 'error' } = error as NodeJS.ErrnoException
      // The message omits the path, because the user may have set the variable to the password itself.
      this.problems.push(`the file that ${variable} names cannot be read (${code}): check its mount and permissions`)
      return ''
    }
  }

  exists(path: string): boolean {
    return fileExists(path, this.#readFile)
  }

  /** Stores a setting that was derived from `variables`, unless `text` is empty. */
  set(name: string, text: string, ...variables: readonly string[]): void {
    if (text !== '') this.settings.set(name, entryOf(name, text, variables))
  }

  setDefault(name: string, text: string, ...variables: readonly string[]): void {
    this.defaults.set(name, entryOf(name, text, variables))
  }
}

function entryOf(name: string, text: string, variables: readonly string[]): VariableEntry {
  const where = variables.length === 0 ? 'default of the Kafka image' : `environment variable ${variables[0]}`
  return { name, text, where, variables }
}

/** The value of a setting among all sources, StreamBus's defaults excepted. Empty if no source has it. */
export type SettingLookup = (name: string) => string

/** Reads a file, and throws Node's system errors. */
export type ReadFile = (path: string) => Uint8Array

/** Bitnami's configuration directories, in order of precedence. */
export const BITNAMI_CONFIG = ['/bitnami/kafka/config', '/opt/bitnami/kafka/config'] as const
export const MOUNTED_PROPERTIES = ['/mnt/shared/config', ...BITNAMI_CONFIG].map(path => `${path}/server.properties`)

/** True also for a file without read permission, so that it is reported instead of skipped. */
export function fileExists(path: string, readFile: ReadFile): boolean {
  try {
    readFile(path)
    return true
  } catch (error) {
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

/** The path of a mounted `server.properties`; empty if there is none. */
export function mountedProperties(readFile: ReadFile): string {
  return MOUNTED_PROPERTIES.find(path => fileExists(path, readFile)) ?? ''
}
