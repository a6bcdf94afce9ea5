// Finds the configuration files of a broker that is being started, and loads its configuration.
import { decodeText, TextError } from '@streambus/base'
import { withoutQuotes } from './entries.ts'
import { ConfigErrors } from './errors.ts'
import { mountedProperties } from './kafka-image/variables.ts'
import { type Config, type ConfigInput, loadConfig } from './load.ts'
import { DEFAULTS_VARIABLE, type Environment, FILE_VARIABLE, readsKafkaVariables } from './sources.ts'

export interface StartInput {
  /** The value of `--config`. Default: the file that STREAMBUS_CONFIG names, if any. */
  readonly configFile?: string
  readonly flags?: Readonly<Record<string, string>>
  readonly flagsFrom?: ConfigInput['flagsFrom']
  readonly environment: Environment
  readonly willHaveClusterCa?: ConfigInput['willHaveClusterCa']
  /** Reads a file, and throws Node's system errors. */
  readonly readFile: (path: string) => Uint8Array
}

/** Throws ConfigErrors, which lists all configuration errors. */
export function startConfig(input: StartInput): Promise<Config> {
  const { configFile, flags = {}, environment, readFile, willHaveClusterCa = false } = input
  const variable = (name: string): string => withoutQuotes(environment[name] ?? '').trim()
  const read = (path: string, origin: string): { path: string; text: string } | undefined =>
    path === '' ? undefined : { path, text: textOf(path, origin, readFile) }
  const defaults = read(variable(DEFAULTS_VARIABLE), DEFAULTS_VARIABLE)
  // Look for Kafka's files only in the container image. Elsewhere they may belong to a real Kafka installation.
  const isImage = defaults !== undefined && readsKafkaVariables(environment)
  const readMountedFile = () => (isImage ? read(mountedProperties(readFile), 'the mounted file') : undefined)
  const file =
    configFile === undefined
      ? (read(variable(FILE_VARIABLE), FILE_VARIABLE) ?? readMountedFile())
      : read(configFile.trim(), '--config')
  if (configFile !== undefined && file === undefined)
    throw new ConfigErrors(['--config is empty: specify the path of a file'])
  return loadConfig({
    ...(defaults === undefined ? {} : { defaults }),
    ...(file === undefined ? {} : { filePath: file.path, fileText: file.text }),
    environment,
    readFile,
    flags,
    ...(input.flagsFrom !== undefined && { flagsFrom: input.flagsFrom }),
    willHaveClusterCa
  })
}

function textOf(path: string, origin: string, readFile: StartInput['readFile']): string {
  let bytes: Uint8Array
  try {
    bytes = readFile(path)
  } catch (error) {
    const { code = 'error' } = error as NodeJS.ErrnoException
    const hint =
      code === 'EISDIR'
        ? 'it is a directory, which Docker creates when the source file of a bind mount is missing'
        : 'check the path and its permissions'
    throw new ConfigErrors([`${origin} ${path}: cannot be read (${code}); ${hint}`])
  }
  try {
    return decodeText(bytes)
  } catch (error) {
    if (!(error instanceof TextError)) throw error
    const text = Buffer.from(bytes).toString('latin1')
    // A legacy encoding is harmless if only comments have non-ASCII characters.
    if (/^\p{ASCII}*$/u.test(text.replace(/^\s*[#!].*$/gm, ''))) return text
    throw new ConfigErrors([`${path}: ${error.message}`])
  }
}
