// Bundles the sources of a clone for its own starts, which then take less time and memory. `npm start` runs this when a
// source has changed, and `npm test` on every run; in-clone.mjs loads the result.
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { bundle } from './bundle.mjs'
import { bundleFolders } from './in-clone.mjs'

const PACKAGES = fileURLToPath(new URL('../../packages/', import.meta.url))
const LIBRARIES = path.join(PACKAGES, '../node_modules')
/** A replaced bundle is kept this long, because a running broker loads some parts only on demand. */
const KEPT_MS = 30 * 24 * 3_600_000

function writableFolder() {
  const [inClone, inUserCache] = bundleFolders()
  try {
    fs.mkdirSync(inClone, { recursive: true })
    fs.accessSync(inClone, fs.constants.W_OK)
    return inClone
  } catch (error) {
    if (inUserCache === undefined) throw error
    // The bundle imports the libraries that it does not contain through this link.
    const link = path.join(inUserCache, '../node_modules')
    writeAtomically(path.join(inUserCache, 'package.json'), '{ "type": "module" }')
    if (!fs.existsSync(link)) fs.symlinkSync(LIBRARIES, link)
    return fs.realpathSync(inUserCache)
  }
}

/** Brokers that start together bundle concurrently, and must not load a partly written file. */
function writeAtomically(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(`${file}.${process.pid}`, text)
  fs.renameSync(`${file}.${process.pid}`, file)
}

function currentOutputs(folder) {
  try {
    return JSON.parse(fs.readFileSync(path.join(folder, 'sources.json'), 'utf8')).outputs.map(([name]) => name)
  } catch {
    return []
  }
}

/** Touches the files of the bundle that is being replaced, so that their retention time starts now. */
function deleteExpiredBundles(folder, nowMs) {
  const current = new Set(currentOutputs(folder).map(name => path.join(folder, name)))
  for (const file of fs.globSync('**/*.js', { cwd: folder }).map(name => path.join(folder, name))) {
    try {
      if (current.has(file)) fs.utimesSync(file, new Date(nowMs), new Date(nowMs))
      else if (fs.statSync(file).mtimeMs < nowMs - KEPT_MS) fs.rmSync(file)
    } catch {
      // A concurrent bundler has deleted the file, or it belongs to another user.
    }
  }
}

const folder = writableFolder()
const startedMs = Date.now()
deleteExpiredBundles(folder, startedMs)
// The manifests and the bundler's options also determine the bundle.
const sources = new Set(
  fs
    .globSync(['*/package.json', '../tools/package/bundle.mjs'], { cwd: PACKAGES })
    .map(name => path.join(PACKAGES, name))
)
// The output does not list the modules that contribute no code, such as those that only re-export.
const collectSources = {
  name: 'collect-sources',
  buildEnd() {
    for (const id of this.getModuleIds()) if (id.startsWith(PACKAGES)) sources.add(id)
  }
}
const starts = ['cli/src/main.ts', 'testkit/src/agent/child.ts', 'embedded/src/broker/main.ts']
const output = await bundle(starts, folder, PACKAGES, [collectSources])
for (const { fileName, code } of output) writeAtomically(path.join(folder, fileName), code)
// npm rewrites this file whenever it installs libraries, some of which the bundle contains.
const installed = path.join(LIBRARIES, '.package-lock.json')
if (fs.existsSync(installed)) sources.add(installed)
const files = Array.from(sources, file => {
  const { size, mtimeMs } = fs.statSync(file)
  // A file that changed during bundling may have been read before the change.
  const hasChanged = mtimeMs >= startedMs && mtimeMs < Date.now() + 1
  return [path.relative(PACKAGES, file), size, hasChanged ? null : mtimeMs]
})
const entries = Object.fromEntries(
  output.filter(({ isEntry }) => isEntry).map(part => [`${part.name}.ts`, part.fileName])
)
// A power loss can leave files empty. Checking their sizes at each start is cheaper than hundreds of fsyncs here.
const outputs = output.map(({ fileName, code }) => [fileName, Buffer.byteLength(code)])
writeAtomically(path.join(folder, 'sources.json'), JSON.stringify({ entries, files, outputs }))
