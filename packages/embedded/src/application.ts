// Describes an application's process to its broker, and decides which application the broker runs for.
import fs from 'node:fs'
import path from 'node:path'
import { nodeSystem } from '@streambus/base/node'
import type { Application, BrokerRecord, Settings } from './protocol.ts'

/** Does not cache the package's version, because a deploy may overwrite the package while this process runs. */
export function describeApplication(entry: string | null, settings: Settings, sinceMs: number): Application {
  const cgroup = nodeSystem.read('/proc/self/cgroup') ?? ''
  return { entry, release: releaseAt(entry), node: process.version, cgroup, settings, sinceMs }
}

/**
 * Whether this application takes the running broker over: the latest caller's release and settings apply. A caller
 * that omits a setting waits until the broker retires, because it may be a script, and a default may delete data.
 */
export function replaces(application: Application | undefined, record: BrokerRecord): boolean {
  const { application: owner, settings } = record
  if (application === undefined || application.release === null || owner === undefined) return false
  if (application.sinceMs === 0 || omitsAny(application.settings, settings)) return false
  if (owner === null || omitsAny(settings, application.settings)) return true
  return application.sinceMs > owner.sinceMs && !runsSameBroker(application, owner)
}

/**
 * Whether the lease of `holder` keeps the broker running that `owner` has spawned. If not, the holder should start its
 * own broker. Null stands for an application of a release that does not describe itself.
 */
export function keepsBroker(holder: Application | null, owner: Application | null): boolean {
  if (holder === null) return owner === null
  // Without its package, the holder cannot start a broker.
  if (releaseAt(holder.entry) === null) return true
  // Node cannot start a thread once its working directory is deleted, so this broker must be replaced.
  if (!hasWorkingDirectory()) return false
  // A service manager kills what remains in the cgroup of a stopped service.
  if (owner === null || !runsSameBroker(holder, owner) || holder.cgroup !== owner.cgroup) return false
  // The broker loads some code on demand, so its directory must last. Windows could not delete that directory.
  return holder.entry === owner.entry || (process.platform !== 'win32' && releaseAt(owner.entry) === owner.release)
}

/** False if a deploy has deleted the working directory of this process. `process.cwd` would return a cached path. */
export function hasWorkingDirectory(): boolean {
  try {
    return fs.realpathSync.native('.') !== ''
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT'
  }
}

/** Only names, because values may be secrets. */
export function differencesOf(one: Settings, other: Settings): string[] {
  const own = valuesOf(one)
  const others = valuesOf(other)
  return Object.keys({ ...own, ...others }).filter(name => own[name] !== others[name])
}

function omitsAny(one: Settings, other: Settings): boolean {
  const own = valuesOf(one)
  return differencesOf(one, other).some(name => (own[name] ?? null) === null)
}

function valuesOf({ config, variables, ...ports }: Settings): Record<string, unknown> {
  return { ...config, ...variables, ...ports }
}

function runsSameBroker(one: Application, other: Application): boolean {
  const isSameCode = one.release === other.release && one.node === other.node
  return isSameCode && differencesOf(one.settings, other.settings).length === 0
}

/** The version and Git revision of the package that has this entry point. Null if the package is gone. */
function releaseAt(entry: string | null): string | null {
  if (entry === null || !fs.existsSync(entry)) return null
  const read = (file: string): string | null => nodeSystem.read(path.join(entry, '../../../..', file))
  const version = /"version":\s*"([^"]*)"/.exec(read('package.json') ?? '')?.[1]
  return version === undefined ? null : `${version} ${read('dist/revision')?.trim() ?? ''}`
}
