// Enables and lists the broker's coverage marks and fault injection sites. Import the broker afterwards.
import crypto from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { registerHooks, syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const PACKAGES = fileURLToPath(new URL('../../../packages', import.meta.url))
const POINTS = new URL('../kit/points.ts', import.meta.url).href
/** Matches the path or the name of a point that only a simulation with a mirror can reach. */
const MIRROR_POINT = /mirror|rewind|promotion|standby|old primary/

export function loadPoints(): void {
  deriveKeysAtOnce()
  registerHooks({
    resolve: (specifier, context, next) => next(specifier === './simulation-points.ts' ? POINTS : specifier, context)
  })
}

/** A SCRAM login must not wait for the thread pool, during which simulated time would pass. */
function deriveKeysAtOnce(): void {
  const keys = new Map<string, Buffer>()
  crypto.pbkdf2 = (...args) => {
    const [password, salt, iterations, length, digest, done] = args
    const id = JSON.stringify([password, salt, iterations, length, digest])
    if (!keys.has(id)) keys.set(id, crypto.pbkdf2Sync(password, salt, iterations, length, digest))
    done(null, Buffer.from(keys.get(id) as Buffer))
  }
  syncBuiltinESMExports()
}

/** The names of the coverage marks and fault injection sites, either of the mirror or of all other sources. */
export function declaredPoints(ofMirror = false): string[] {
  const names = globSync('{broker,raft,storage-log}/src/**/*.ts', { cwd: PACKAGES }).flatMap(path =>
    [
      ...readFileSync(join(PACKAGES, path), 'utf8').matchAll(
        /(?<![.#\w])(?:mark|isFaultAt|delayMsAt)\((['"])(.+?)\1\)/g
      )
    ]
      .map(([, , name]) => name as string)
      .filter(name => MIRROR_POINT.test(`${path} ${name}`) === ofMirror)
  )
  return [...new Set(names)].toSorted()
}
