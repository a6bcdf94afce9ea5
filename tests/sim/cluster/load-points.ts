// Enables and lists the broker's coverage marks and fault injection sites. Import the broker afterwards.
import { globSync, readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const PACKAGES = fileURLToPath(new URL('../../../packages', import.meta.url))
const POINTS = new URL('../kit/points.ts', import.meta.url).href

export function loadPoints(): void {
  registerHooks({
    resolve: (specifier, context, next) => next(specifier === './simulation-points.ts' ? POINTS : specifier, context)
  })
}

/** The names of all coverage marks and fault injection sites in the sources. */
export function declaredPoints(): string[] {
  const sources = globSync('{broker,raft,storage-log}/src/**/*.ts', { cwd: PACKAGES })
  const calls = sources.flatMap(path => [
    ...readFileSync(join(PACKAGES, path), 'utf8').matchAll(/(?<![.#\w])(?:mark|isFaultAt|delayMsAt)\('([^']+)'\)/g)
  ])
  return [...new Set(calls.map(([, name]) => name as string))].toSorted()
}
