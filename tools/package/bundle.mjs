// Bundles the sources of our packages into few files, because a start takes most of its time for each file that it
// loads. What is imported when it is needed stays in a file of its own.
import { cpSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const PACKAGES = fileURLToPath(new URL('../../packages/', import.meta.url))

/**
 * Libraries that are bundled into dist. The native parts of msgpackr and level have install scripts, which pnpm and
 * locked-down machines reject; every start loads commander and pino; the others are small or consist mostly of unused
 * files.
 */
export const CARRIED =
  /^(commander|crc-32|pino|msgpackr|level|ajv|ajv-draft-04|node-forge|yaml|preact|@preact\/signals|htm|uplot|aws4|@aws-sdk|@smithy|@bufbuild)(\/|$)/

/** The native part of `level`, with LevelDB's binaries in `prebuilds`. */
export const CLASSIC_LEVEL = fileURLToPath(new URL('../../node_modules/classic-level', import.meta.url))

const OURS = /^(@streambus\/|[./])/

/** With forward slashes on every platform, because the result goes into URLs and string literals. */
function relativePath(from, to) {
  return path.relative(from, to).replaceAll(path.sep, '/')
}

function urlPath(file) {
  return file.split('/').map(encodeURIComponent).join('/')
}

/** 'cli/src/main.ts' → 'cli/src/main.js': where a source would be if each had a file of its own. */
function placeOf(id) {
  return relativePath(PACKAGES, id).replace(/\.ts$/, '.js')
}

/** '…/packages/broker/src/config/start-config.ts' → 'broker-config-start-config': stack traces name it. */
function nameOf({ facadeModuleId, moduleIds, name }) {
  const id = facadeModuleId ?? moduleIds.at(-1) ?? ''
  return id.startsWith(PACKAGES)
    ? placeOf(id)
        .replaceAll(/\/src|\/index|\.js$/g, '')
        .replaceAll('/', '-')
    : name
}

/** `import` of a module of Node's would also load all that the module loads only when it is used, such as streams with `fs`. */
function withoutImport(_, whole = '', parts = '', name) {
  const builtin = `globalThis.process.getBuiltinModule("${name}")`
  const named = parts && `const {${parts.replaceAll(' as ', ': ')}} = ${builtin};`
  return `${whole && `const ${whole} = ${builtin};`}${named}`
}

/**
 * What a source finds by its own place, such as package.json, it finds from the file that it is bundled into: as if it
 * were below `home`.
 */
function places(folder, home, sources) {
  const isInstalled = folder === home
  return {
    name: 'places',
    transform(code, id) {
      if (!id.startsWith(PACKAGES) || !code.includes('import.meta.')) return null
      const place = isInstalled ? placeOf(id) : relativePath(PACKAGES, id)
      return (isInstalled ? code.replaceAll(/(new URL\('[^']*)\.ts(', import\.meta\.url)/g, '$1.js$2') : code)
        .replaceAll('import.meta.url', `PLACE_OF("${place}")`)
        .replaceAll('import.meta.dirname', `FOLDER_OF("${path.posix.dirname(place)}")`)
        .replaceAll('import.meta.main', sources.includes(relativePath(PACKAGES, id)) ? 'import.meta.main' : 'false')
    },
    renderChunk(code, { fileName }) {
      const from = target => relativePath(path.dirname(path.join(folder, fileName)), path.join(home, target))
      return code
        .replaceAll(/^import (?:(\w+),? ?)?(?:\{([^}]*)\} )?from "(node:[\w/]+)";/gm, withoutImport)
        .replaceAll(/PLACE_OF\("([^"]*)"\)/g, (_, place) => `new URL("${urlPath(from(place))}", import.meta.url).href`)
        .replaceAll(/FOLDER_OF\("([^"]*)"\)/g, (_, place) => `(import.meta.dirname + "/${from(place)}")`)
        .replaceAll(/[^\0-\x7f]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    }
  }
}

/** classic-level finds its binaries by `__dirname`. An installed package has a copy of them; a clone has the originals. */
function levelBinaries(folder, isInstalled) {
  const home = isInstalled ? path.join(folder, 'level') : CLASSIC_LEVEL
  const isSupported = source => !/^(android|win32-ia32|linux-arm$)/.test(path.basename(source))
  return {
    name: 'level-binaries',
    transform: (code, id) =>
      /classic-level[\\/]binding\.js$/.test(id) ? code.replace('__dirname', 'LEVEL_FOLDER()') : null,
    renderChunk(code, { fileName }) {
      const relative = relativePath(path.dirname(path.join(folder, fileName)), home)
      return code.replace('LEVEL_FOLDER()', `(import.meta.dirname + "/${relative}")`)
    },
    writeBundle() {
      if (!isInstalled) return
      cpSync(path.join(CLASSIC_LEVEL, 'prebuilds'), path.join(home, 'prebuilds'), {
        recursive: true,
        filter: isSupported
      })
    }
  }
}

/** V8 keeps each module's source, and needs two bytes per character for all of it if one character does. */
const ASCII_ONLY = {
  name: 'ascii-only',
  generateBundle(_options, files) {
    const escaped = character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
    for (const file of Object.values(files))
      if (file.type === 'chunk') file.code = file.code.replace(/[\u0080-\uffff]/g, escaped)
  }
}

/** Bundles these sources, each named by its place in `packages/`, into files of the same names below `folder`, with the parts that they share. What they find beside them is below `home`. */
export async function bundle(sources, folder, home = folder, plugins = []) {
  const { rolldown } = await import('rolldown')
  const parts = await rolldown({
    input: Object.fromEntries(sources.map(file => [file.replace(/\.[jt]s$/, ''), path.join(PACKAGES, file)])),
    platform: 'node',
    logLevel: 'silent',
    // What a carried library needs comes with it.
    external: (id, importer = '', isResolved) =>
      !isResolved && importer.startsWith(PACKAGES) && !OURS.test(id) && !path.isAbsolute(id) && !CARRIED.test(id),
    plugins: [places(folder, home, sources), levelBinaries(folder, folder === home), ASCII_ONLY, ...plugins]
  })
  // A clone gets new files beside those that its brokers run from. for-clone.mjs writes them.
  const ending = folder === home ? '.js' : '-[hash].js'
  const { output } = await parts[folder === home ? 'write' : 'generate']({
    dir: folder,
    entryFileNames: `[name]${ending}`,
    chunkFileNames: part => `parts/${nameOf(part)}${ending}`,
    comments: { jsdoc: false }
  })
  return output
}
