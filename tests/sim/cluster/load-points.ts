// Enables and lists the broker's coverage marks and fault injection sites. Import the broker afterwards.
import { globSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const PACKAGES = fileURLToPath(new URL('../../../packages', import.meta.url))
const POINTS = new URL('../kit/points.ts', import.meta.url).href
const MIRROR_SOURCE = /mirror|rewind/

export function loadPoints(): void {
  registerHooks({
    resolve: (specifier, context, next) => next(specifier === './simulation-points.ts' ? POINTS : specifier, context)
  })
}

/** The names of the coverage marks and fault injection sites, either of the mirror or of all other sources. */
export function declaredPoints(ofMirror = false): string[] {
  const sources = globSync('{broker,raft,storage-log}/src/**/*.ts', { cwd: PACKAGES }).filter(
    path => MIRROR_SOURCE.test(path) === ofMirror
  )
  const calls = sources.flatMap(path => [
    ...readFileSync(join(PACKAGES, path), 'utf8').matchAll(/(?<![.#\w])(?:mark|isFaultAt|delayMsAt)\('([^']+)'\)/g)
  ])
  return [...new Set(calls.map(([, name]) => name as string))].toSorted()
}
