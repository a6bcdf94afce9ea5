// Loads an entry point quickly in a clone: from the bundle of for-clone.mjs if it is current, else from the sources.
import module from 'node:module'
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

// An import of node:fs would also load its streams and promises.
const { readFileSync, statSync } = module.createRequire(import.meta.url)('node:fs')

const HOME = new URL('../../packages/', import.meta.url).href
const SOURCES = fileURLToPath(HOME)

/** `source`: a path below packages/. */
export function importInClone(source) {
  const bundle = bundleOf(source)
  if (bundle === null) resolveQuickly()
  return import(bundle ?? new URL(source, HOME).href)
}

/** The folders that may hold the bundle: one in the clone, and for a read-only clone one in the user's cache. */
export function bundleFolders() {
  const { XDG_CACHE_HOME, HOME: userHome } = process.env
  const cache = XDG_CACHE_HOME || (userHome && path.join(userHome, '.cache'))
  const inClone = path.join(SOURCES, '../node_modules/.cache/streambus')
  // The bundle finds the clone by relative paths, which cannot cross drives on Windows.
  return cache && process.platform !== 'win32' ? [inClone, path.join(cache, 'streambus', SOURCES)] : [inClone]
}

/** The URL of a bundled entry point. Null if there is no complete bundle, or a source has changed since. */
export function bundleOf(source) {
  const isSame = ([file, size, changedMs]) => {
    const found = statSync(SOURCES + file)
    return found.size === size && found.mtimeMs === changedMs
  }
  for (const folder of bundleFolders()) {
    const isComplete = ([file, size]) => statSync(path.join(folder, file)).size === size
    try {
      const { entries, files, outputs } = JSON.parse(readFileSync(path.join(folder, 'sources.json'), 'utf8'))
      if (source in entries && files.every(isSame) && outputs.every(isComplete))
        return pathToFileURL(path.join(folder, entries[source])).href
    } catch {
      // This folder has no bundle, or a source or a bundled file was deleted.
    }
  }
  return null
}

/**
 * Resolves our relative imports without file system access. Node would look for links and for package.json files at
 * each of 700 imports, which takes a fifth of a start.
 */
function resolveQuickly() {
  const formats = { '.ts': 'module-typescript', '.js': 'module' }
  module.registerHooks?.({
    resolve(specifier, context, nextResolve) {
      const { parentURL = '' } = context
      const format = specifier.startsWith('.') ? formats[specifier.slice(-3)] : undefined
      const isOurs = parentURL.startsWith(HOME) && !parentURL.includes('/node_modules/', HOME.length)
      if (format === undefined || !isOurs) return nextResolve(specifier, context)
      return { url: new URL(specifier, parentURL).href, format, shortCircuit: true }
    }
  })
}
