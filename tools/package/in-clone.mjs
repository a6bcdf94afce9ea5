// Loads an entry point quickly in a clone: from the bundle of for-clone.mjs if it is current, else from the sources.
import module from 'node:module'

const HOME = new URL('../../packages/', import.meta.url).href

/** `source`: a path below packages/. */
export function importInClone(source) {
  const bundle = bundleOf(source)
  if (bundle === null) resolveQuickly()
  return import(bundle ?? new URL(source, HOME).href)
}

/** Null if there is no bundle, or a source has changed since. */
function bundleOf(source) {
  const { readFileSync, statSync } = process.getBuiltinModule('node:fs')
  const sources = process.getBuiltinModule('node:url').fileURLToPath(HOME)
  const folder = new URL('../node_modules/.cache/streambus/', HOME)
  const isSame = ([file, size, changedMs]) => {
    const found = statSync(sources + file)
    return found.size === size && found.mtimeMs === changedMs
  }
  try {
    const { entries, files } = JSON.parse(readFileSync(new URL('sources.json', folder), 'utf8'))
    return source in entries && files.every(isSame) ? new URL(entries[source], folder).href : null
  } catch {
    return null
  }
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
