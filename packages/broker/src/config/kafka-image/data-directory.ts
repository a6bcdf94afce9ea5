// Chooses a container's log directory, so that data lands on a volume mounted for a Kafka Docker image.
import type { ImageVariables, ReadFile, SettingLookup } from './variables.ts'

/** The default log directories of Confluent, Bitnami and Apache, each with the mount points that contain it. */
const DATA_PATHS: Readonly<Record<string, readonly string[]>> = {
  '/var/lib/kafka/data': ['/var/lib/kafka'],
  '/bitnami/kafka/data': ['/bitnami/kafka', '/bitnami'],
  '/tmp/kraft-combined-logs': [],
  '/tmp/kafka-logs': []
}

/** Files that identify a log directory as Kafka's, unless it also has StreamBus's `meta.properties.copy`. */
const KAFKA_FILES = ['bootstrap.checkpoint', 'replication-offset-checkpoint', '__cluster_metadata-0/quorum-state']

export function holdsKafkaData(directory: string, exists: (path: string) => boolean): boolean {
  return !exists(`${directory}/meta.properties.copy`) && KAFKA_FILES.some(name => exists(`${directory}/${name}`))
}

export interface DirectoryInput {
  /** The log directory of the StreamBus image. */
  readonly preset: string
  /** Whether the configuration file is mounted where a Kafka image expects it. */
  readonly hasKafkaFile: boolean
  readonly lookup: SettingLookup
  readonly readFile: ReadFile
}

/**
 * Chooses `log.dirs`. A volume with Apache Kafka's data is deliberately not skipped: startup then fails, instead of
 * silently using an empty directory.
 */
export function chooseDataDirectory(image: ImageVariables, input: DirectoryInput): void {
  const { preset, hasKafkaFile, lookup, readFile } = input
  const hasData = (directory: string): boolean => image.exists(`${directory}/meta.properties`)
  const hasStreamBusData = (path: string): boolean => hasData(path) && !holdsKafkaData(path, file => image.exists(file))
  const effectiveDirectories = (): readonly string[] =>
    (lookup('log.dirs') || lookup('log.dir') || preset).split(',').map(path => path.trim().replace(/(?<=.)\/+$/, ''))
  const mounts = mountPoints(readFile)
  const volumes = Object.entries(DATA_PATHS)
    .filter(([path, parents]) => hasData(path) || [path, ...parents].some(each => mounts.has(each)))
    .map(([path]) => path)
  if (hasStreamBusData(preset) && !effectiveDirectories().some(hasStreamBusData)) {
    // Earlier releases ignored Kafka's variables and configuration file, and wrote to `preset`. Keep using that data.
    for (const name of ['log.dirs', 'log.dir']) image.settings.delete(name)
    if (hasKafkaFile) image.set('log.dirs', preset)
    if (effectiveDirectories().includes(preset))
      image.notes.push(`${preset} already has data, so it stays the log directory`)
  }
  // Prefer a mounted volume to log.dir, as the Confluent and Bitnami images do by setting log.dirs.
  const hasImageVolume = volumes.some(path => !path.startsWith('/tmp/') && !effectiveDirectories().includes(path))
  if (hasImageVolume && !effectiveDirectories().some(hasData)) image.settings.delete('log.dir')
  if (lookup('log.dirs') === '' && lookup('log.dir') === '' && !hasData(preset)) {
    const dataVolume = volumes.find(hasData) ?? volumes[0]
    if (dataVolume !== undefined) image.setDefault('log.dirs', dataVolume)
  }
  for (const path of volumes.filter(each => !effectiveDirectories().includes(each))) {
    const description = holdsKafkaData(path, file => image.exists(file))
      ? 'holds Apache Kafka data'
      : 'is a data volume'
    image.notes.push(`${path} ${description}, but is not used: log.dirs is ${effectiveDirectories().join(',')}`)
  }
}

function mountPoints(readFile: ReadFile): ReadonlySet<string> {
  try {
    const lines = Buffer.from(readFile('/proc/self/mountinfo')).toString('utf8').split('\n')
    return new Set(lines.map(line => line.split(' ')[4] ?? ''))
  } catch {
    return new Set()
  }
}
