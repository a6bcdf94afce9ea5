// Finds the log directories to back up: those named by --log-dirs, or those of the running broker.
import fs from 'node:fs'
import path from 'node:path'
import { check } from '@streambus/client'
import { describeLogDirsApi } from '@streambus/protocol'
import { WireError } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import type { Call } from '../io.ts'
import { UnreachableError } from '../unreachable-error.ts'
import { UsageError } from '../usage-error.ts'

export interface LogDirsOption {
  readonly logDirs?: string
}

/** The value of --log-dirs, as `streambus start` takes it. */
export function namedDirectories(text: string): readonly string[] {
  const names = text.split(',').map(name => name.trim())
  return names.filter(name => name !== '').map(name => path.resolve(name))
}

/** Throws UsageError for a directory that is missing on this machine or belongs to another cluster. */
export async function logDirectories(call: Call<LogDirsOption>): Promise<readonly string[]> {
  const { logDirs } = call.options
  if (logDirs !== undefined) {
    const named = namedDirectories(logDirs)
    for (const directory of named) {
      if (clusterOf(directory) === null)
        throw new UsageError(`--log-dirs: ${directory} is not a broker's log directory`)
    }
    if (named.length > 0) return named
  }
  const { clusterId, paths } = await withCluster(call, async cluster => {
    const metadata = await cluster.metadata([])
    const answer = await (await cluster.any()).send(describeLogDirsApi, { topics: null })
    check('log directories', answer)
    for (const result of answer.results) check(`log directory ${result.logDir}`, result)
    return { clusterId: metadata.clusterId, paths: answer.results.map(({ logDir }) => logDir) }
  }).catch((error: unknown) => {
    if (!(error instanceof WireError)) throw error
    throw new UnreachableError(`${error.message}; for a stopped broker, pass its directories with --log-dirs`)
  })
  for (const directory of paths) {
    if (clusterOf(directory) === clusterId) continue
    throw new UsageError(
      `the broker's log directory ${directory} does not exist here: run this command on the broker's machine (or in its container), or pass --log-dirs`
    )
  }
  return paths.map(directory => path.resolve(directory))
}

/** The cluster id of a log directory; null if it is not a log directory. */
export function clusterOf(directory: string): string | null {
  return propertyOf(directory, 'cluster.id')
}

/** The id of the broker. */
export function nodeOf(directory: string): string | null {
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
