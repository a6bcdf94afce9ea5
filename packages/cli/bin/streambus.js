#!/usr/bin/env node
// The `streambus` executable: checks the Node version and turns on the compile cache before it loads anything else.
// Plain JavaScript, so that any Node can run it: an old one gets a sentence instead of a stack trace. With the compile
// cache `--help` takes 40 ms instead of 90 ms.
import module from 'node:module'

/** The first that runs TypeScript, as in a clone, and that has zstd. */
const [MAJOR_MIN, MINOR_MIN] = [22, 18]

// Both report a recent Node version.
const other = ['Bun', 'Deno'].find(name => process.versions[name.toLowerCase()] !== undefined)
if (other !== undefined) {
  process.stderr.write(
    `streambus: ${other} is not supported, Node ${MAJOR_MIN}.${MINOR_MIN} or newer is needed (https://nodejs.org)\n`
  )
  process.exit(1)
}
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (major < MAJOR_MIN || (major === MAJOR_MIN && minor < MINOR_MIN)) {
  process.stderr.write(
    `streambus: Node ${process.versions.node} is too old, ${MAJOR_MIN}.${MINOR_MIN} or newer is needed (https://nodejs.org)\n`
  )
  process.exit(1)
}
// Every log syncs in the thread pool: with Node's four threads one stalled disk would hold up all the others.
process.env.UV_THREADPOOL_SIZE ??= '16'
module.enableCompileCache?.()
const home = new URL('../..', import.meta.url).href
const isClone = home.endsWith('/packages/')
const bundle = isClone ? bundleOfSources() : null
if (isClone && bundle === null) resolveQuickly()
const { main } = bundle === null ? await import('../src/main.ts') : await import(bundle)
await main()

/** What `npm start` has bundled (tools/package/for-clone.mjs); null when there is nothing, or a source has changed since. */
function bundleOfSources() {
  const { readFileSync, statSync } = process.getBuiltinModule('node:fs')
  const sources = process.getBuiltinModule('node:url').fileURLToPath(home)
  const folder = new URL('../node_modules/.cache/streambus/', home)
  const isSame = ([file, size, changedMs]) => {
    const found = statSync(sources + file)
    return found.size === size && found.mtimeMs === changedMs
  }
  try {
    const { main, files } = JSON.parse(readFileSync(new URL('sources.json', folder), 'utf8'))
    return files.every(isSame) ? new URL(main, folder).href : null
  } catch {
    return null
  }
}

/**
 * What a file below `home` imports by a path is the file there. Node would look for links and for package.json files at
 * each of 700 imports, which takes a fifth of a start.
 */
function resolveQuickly() {
  const formats = { '.ts': 'module-typescript', '.js': 'module' }
  module.registerHooks?.({
    resolve(specifier, context, nextResolve) {
      const { parentURL = '' } = context
      const format = specifier.startsWith('.') ? formats[specifier.slice(-3)] : undefined
      const isOurs = parentURL.startsWith(home) && !parentURL.includes('/node_modules/', home.length)
      if (format === undefined || !isOurs) return nextResolve(specifier, context)
      return { url: new URL(specifier, parentURL).href, format, shortCircuit: true }
    }
  })
}
