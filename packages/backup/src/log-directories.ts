// Finds a broker's log directories, reads their identity, and copies the files that `start --secure` keeps in them.
import fs from 'node:fs'
import path from 'node:path'
import { check } from '@streambus/client'
import { describeLogDirsApi } from '@streambus/protocol'
import { SECURE_DIRECTORY } from '@streambus/storage-log'
import type { ClusterClient } from '@streambus/wire-client'
import { BackupUsageError } from './errors.ts'
import { copyFile, makeDirectory, OWNER_ONLY_MODE, syncPath } from './files.ts'

/** Parses a comma-separated --log-dirs value into absolute paths. */
export function namedDirectories(text: string): readonly string[] {
  const names = text.split(',').map(name => name.trim())
  return names.filter(name => name !== '').map(name => path.resolve(name))
}

/** The log directories of a running broker. Rejects with BackupUsageError unless they are on this machine. */
export async function requireLocalLogDirs(cluster: ClusterClient): Promise<readonly string[]> {
  const { clusterId } = await cluster.metadata([])
  const response = await (await cluster.any()).send(describeLogDirsApi, { topics: null })
  check('log directories', response)
  for (const result of response.results) check(`log directory ${result.logDir}`, result)
  return response.results.map(({ logDir }) => {
    if (clusterIdOf(logDir) === clusterId) return path.resolve(logDir)
    throw new BackupUsageError(
      `the broker's log directory ${logDir} does not exist here: run this command on the broker's machine (or in its container), or pass --log-dirs`
    )
  })
}

/** The cluster id of a log directory; null if it is not a log directory. */
export function clusterIdOf(directory: string): string | null {
  return propertyOf(directory, 'cluster.id')
}

/** The id of the broker that owns a log directory. */
export function nodeIdOf(directory: string): string | null {
  return propertyOf(directory, 'node.id')
}

function propertyOf(directory: string, name: string): string | null {
  try {
    const lines = fs.readFileSync(`${directory}/meta.properties`, 'utf8').split('\n')
    return lines.find(line => line.startsWith(`${name}=`))?.slice(name.length + 1) ?? null
  } catch {
    return null
  }
}

/**
 * Copies the secure directory from the first of `parents` that has one; without it, clients would not trust a restored
 * broker. Keeps the file modes. Returns the number of bytes copied.
 */
export function copySecure(from: string, to: string, parents: readonly string[] = secureParentsOf(from)): number {
  const source = parents.map(directory => path.join(directory, SECURE_DIRECTORY)).find(each => fs.existsSync(each))
  if (source === undefined) return 0
  const target = path.join(to, SECURE_DIRECTORY)
  makeDirectory(target, OWNER_ONLY_MODE)
  let bytes = 0
  for (const name of fs.readdirSync(source)) bytes += copyFile(`${source}/${name}`, `${target}/${name}`)
  syncPath(target)
  return bytes
}

/** With `start --brokers`, log directories are named by broker id and share their parent's secure directory. */
function secureParentsOf(logDirectory: string): readonly string[] {
  return /^\d+$/.test(path.basename(logDirectory)) ? [logDirectory, path.dirname(logDirectory)] : [logDirectory]
}
