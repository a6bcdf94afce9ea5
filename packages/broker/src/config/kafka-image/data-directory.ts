// Chooses the log directory of a container, so that a volume at a Kafka image's data path keeps the data.
import type { ReadFile } from './files.ts'
import type { ImageVariables, Lookup } from './variables.ts'

/** The default log directories of Confluent, Bitnami and Apache, each with the mount points that contain it. */
const DATA_PATHS: Readonly<Record<string, readonly string[]>> = {
  '/var/lib/kafka/data': ['/var/lib/kafka'],
  '/bitnami/kafka/data': ['/bitnami/kafka', '/bitnami'],
  '/tmp/kraft-combined-logs': [],
  '/tmp/kafka-logs': []
}

/** Files that Kafka writes in a log directory and StreamBus does not. */
const KAFKA_FILES = ['bootstrap.checkpoint', 'replication-offset-checkpoint', '__cluster_metadata-0/quorum-state']

/** `exists`: whether a file exists. */
export function holdsKafkaData(directory: string, exists: (path: string) => boolean): boolean {
  return !exists(`${directory}/meta.properties.copy`) && KAFKA_FILES.some(name => exists(`${directory}/${name}`))
}

export interface DirectoryInput {
  /** The log directory of the StreamBus image. */
  readonly preset: string
  readonly lookup: Lookup
  readonly readFile: ReadFile
}

/** Kafka's data counts as data: the broker then refuses the directory, instead of starting empty beside it. */
export function chooseDataDirectory(image: ImageVariables, { preset, lookup, readFile }: DirectoryInput): void {
  const hasData = (directory: string): boolean => image.exists(`${directory}/meta.properties`)
  const directoriesInForce = (): readonly string[] =>
    (lookup('log.dirs') || lookup('log.dir') || preset).split(',').map(path => path.trim().replace(/(?<=.)\/+$/, ''))
  const mounts = mountPoints(readFile)
  const volumes = Object.entries(DATA_PATHS)
    .filter(([path, parents]) => hasData(path) || [path, ...parents].some(each => mounts.has(each)))
    .map(([path]) => path)
  if (hasData(preset) && !directoriesInForce().some(hasData)) {
    // Earlier releases ignored the variables, and their data must stay in use.
    const dropped = ['log.dirs', 'log.dir'].filter(name => image.settings.delete(name))
    if (dropped.length > 0) image.notes.push(`${preset} already has data, so it stays the log directory`)
  }
  if (lookup('log.dirs') === '' && lookup('log.dir') === '' && !hasData(preset)) {
    const chosen = volumes.find(hasData) ?? volumes[0]
    if (chosen !== undefined) image.setDefault('log.dirs', chosen)
  }
  for (const path of volumes.filter(each => !directoriesInForce().includes(each))) {
    const what = holdsKafkaData(path, file => image.exists(file)) ? 'holds Apache Kafka data' : 'is a data volume'
    image.notes.push(`${path} ${what}, but is not used: log.dirs is ${directoriesInForce().join(',')}`)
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
