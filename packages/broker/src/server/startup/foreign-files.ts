// Refuses to create a log directory among other data: the path is probably wrong, and the broker would start empty.
import { resolve } from 'node:path'
import type { Disk } from '@streambus/base'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import type { ConfigValues } from '../../config/schema.ts'
import { hasMetaProperties } from '../../controller/quorum/meta-properties.ts'
import { tryDisk } from '../../replica/log-dirs/disk-failure.ts'

/** Hidden files, and what operating systems and file servers put into a new volume. */
const SYSTEM_NAME = /^([.@#$~].*|lost\+found|System Volume Information|Thumbs\.db|desktop\.ini)$/i
/** What a deployment may provide before the first start: notes, settings, certificates and the broker's output. */
const DEPLOYMENT_FILE =
  /^(README.*|log|stdout|stderr)$|\.(ya?ml|json|properties|conf|env|pem|crt|key|jks|p12|pfx|log|out|err|pid)$/i
/** A directory with one of these is a log directory, even if it has lost its meta.properties. */
const BROKER_NAMES = ['.lock', METADATA_DIRECTORY, `${METADATA_DIRECTORY}-0`, 'recovery-point-offset-checkpoint']
/** Deeper directories are not searched, and count as foreign. */
const DEPTH_MAX = 4

/** Throws a message for the operator. Never rejects a directory that a broker has used. */
export function checkNoForeignFiles(disk: Disk, values: ConfigValues): void {
  const acceptedPaths = values['log.dirs.lost'].map(path => resolve(path))
  const configuredPaths = pathsIn(values)
  for (const path of values['log.dirs']) {
    if (!disk.exists(path) || isLogDirectory(disk, path) || acceptedPaths.includes(resolve(path))) continue
    const foreignPath = findForeign(disk, path, configuredPaths, 1)
    if (foreignPath === null) continue
    const kind = isLogDirectory(disk, foreignPath) ? 'the log directory' : 'other files, such as'
    throw new Error(
      `${resolve(path)} is not a log directory, and contains ${kind} ${resolve(foreignPath)}: correct log.dirs, or use an ` +
        `empty directory; to create a new log directory there anyway, start once with log.dirs.lost=${path}`
    )
  }
}

function isLogDirectory(disk: Disk, path: string): boolean {
  return hasMetaProperties(disk, path) || BROKER_NAMES.some(name => disk.exists(`${path}/${name}`))
}

/** Every setting read as a path, which covers the other log directories, key files and a file store. */
function pathsIn(values: ConfigValues): ReadonlySet<string> {
  const texts = Object.values(values).flat()
  return new Set(texts.flatMap(text => (typeof text === 'string' ? resolve(text.replace(/^file:\/\//, '')) : [])))
}

function findForeign(
  disk: Disk,
  directory: string,
  configuredPaths: ReadonlySet<string>,
  depth: number
): string | null {
  // If the log directory is unreadable, opening it reports the error.
  for (const { name, isDirectory } of tryDisk(() => disk.list(directory)) ?? []) {
    const path = `${directory}/${name}`
    if (SYSTEM_NAME.test(name) || configuredPaths.has(resolve(path))) continue
    if (!isDirectory && DEPLOYMENT_FILE.test(name)) continue
    if (!isDirectory || depth === DEPTH_MAX || isLogDirectory(disk, path)) return path
    const foreignPath = findForeign(disk, path, configuredPaths, depth + 1)
    if (foreignPath !== null) return foreignPath
  }
  return null
}
