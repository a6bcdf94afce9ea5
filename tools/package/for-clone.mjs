// Bundles the sources of a clone for its own starts, which then take half the time. `npm start` runs this once per
// commit, and `npm test` on every run; in-clone.mjs uses the result until a source changes.
import { globSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundle } from './bundle.mjs'

const PACKAGES = fileURLToPath(new URL('../../packages/', import.meta.url))
/** `npm ci` deletes it: the libraries inside are always those that are installed. */
const FOLDER = fileURLToPath(new URL('../../node_modules/.cache/streambus/', import.meta.url))
/** A broker loads some parts when it first needs them. */
const KEPT_MS = 30 * 24 * 3_600_000

// With `npm start`, a broker is starting at the same time.
if (!process.argv.includes('--foreground')) setPriority(constants.priority.PRIORITY_LOW)
const startedMs = Date.now()
for (const file of globSync('**/*.js', { cwd: FOLDER }).map(name => path.join(FOLDER, name))) {
  if (statSync(file).mtimeMs < startedMs - KEPT_MS) rmSync(file)
}
const output = await bundle(['cli/src/main.ts', 'testkit/src/agent/child.ts'], FOLDER, PACKAGES)
const sources = new Set(output.flatMap(({ moduleIds = [] }) => moduleIds).filter(id => id.startsWith(PACKAGES)))
const files = Array.from(sources, file => {
  const { size, mtimeMs } = statSync(file)
  // What has changed since may have been read before.
  return [path.relative(PACKAGES, file), size, mtimeMs < startedMs ? mtimeMs : null]
})
const entries = Object.fromEntries(
  output.filter(({ isEntry }) => isEntry).map(part => [`${part.name}.ts`, part.fileName])
)
const list = path.join(FOLDER, 'sources.json')
writeFileSync(`${list}.new`, JSON.stringify({ entries, files }))
renameSync(`${list}.new`, list)
