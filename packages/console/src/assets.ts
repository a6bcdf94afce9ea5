// The console's static files: a bundle in the installed package; in a checkout, the sources with their types stripped.
import { existsSync, readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'

export interface Asset {
  readonly contentType: string
  readonly uncompressed: Buffer
  readonly gzipped: Buffer
}

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  js: 'text/javascript; charset=utf-8',
  ts: 'text/javascript; charset=utf-8'
}

/** The file below node_modules for each import specifier. */
const LIBRARIES: ReadonlyMap<string, string> = new Map([
  ['preact', 'preact/dist/preact.mjs'],
  ['preact/hooks', 'preact/hooks/dist/hooks.mjs'],
  ['@preact/signals', '@preact/signals/dist/signals.mjs'],
  ['@preact/signals-core', '@preact/signals-core/dist/signals-core.mjs'],
  ['htm', 'htm/dist/htm.mjs'],
  ['uplot', 'uplot/dist/uPlot.esm.js'],
  ['@streambus/base/format', '@streambus/base/src/format.ts']
])
/** Includes the files that those import by a relative path. */
const LIBRARY_FILES = new Set([
  ...LIBRARIES.values(),
  '@streambus/base/src/platform-text.ts',
  '@streambus/base/src/printable.ts'
])
const LIBRARY_PATH = 'lib/'

/** The name of a console file: no parent directory, no hidden file. */
const ASSET_NAME = /^(?:[a-z0-9-]+\/)*[a-z0-9-]+\.(html|css|svg|js|ts)$/

const INDEX_FILE = 'index.html'
/** A base for resolving relative imports. */
const BASE_URL = 'http://localhost/console/'
/** An import in a served script. */
const IMPORT_PATTERN = /\b(?:from|import)\s*["']([./][^"']*)["']/g

const compress = promisify(gzip)

export class Assets {
  readonly #cache = new Map<string, Promise<Asset | null>>()
  readonly #browserDirectory = new URL('../browser/', import.meta.url)

  /** Loads a static file; null if it does not exist. `name` is untrusted input from the request URL. */
  find(name: string): Promise<Asset | null> {
    const cachedAsset = this.#cache.get(name)
    if (cachedAsset !== undefined) return cachedAsset
    const file = this.#fileOf(name)
    if (file === null) return Promise.resolve(null)
    const asset = load(file, name)
    this.#cache.set(name, name === INDEX_FILE ? asset.then(page => this.#withPreloads(page)) : asset)
    return this.#cache.get(name) ?? asset
  }

  /** Preload links let the browser fetch all modules concurrently. */
  async #withPreloads(page: Asset): Promise<Asset> {
    const moduleNames = new Set(['main.js'])
    for (const name of moduleNames) {
      const script = await this.find(name)
      for (const [, target = ''] of script?.uncompressed.toString('utf8').matchAll(IMPORT_PATTERN) ?? []) {
        moduleNames.add(new URL(target, `${BASE_URL}${name}`).href.slice(BASE_URL.length))
      }
    }
    const links = [...moduleNames].map(name => `<link rel="modulepreload" href="console/${name}" />`)
    const text = page.uncompressed.toString('utf8').replace('<script', `${links.join('\n    ')}\n    <script`)
    const uncompressed = Buffer.from(text)
    return { ...page, uncompressed, gzipped: await compress(uncompressed) }
  }

  #fileOf(name: string): string | null {
    if (name.startsWith(LIBRARY_PATH)) {
      const library = name.slice(LIBRARY_PATH.length)
      return LIBRARY_FILES.has(library) ? libraryFile(library) : null
    }
    if (!ASSET_NAME.test(name)) return null
    // The page requests JavaScript; a checkout has the TypeScript source.
    return (
      existingPath(new URL(name, this.#browserDirectory)) ??
      existingPath(new URL(name.replace(/\.js$/, '.ts'), this.#browserDirectory))
    )
  }
}

function existingPath(url: URL): string | null {
  const file = fileURLToPath(url)
  return existsSync(file) ? file : null
}

/** The path of a library file in node_modules. Null in the installed package, which bundles the libraries. */
function libraryFile(name: string): string | null {
  try {
    const [firstLibrary = ''] = LIBRARIES.keys()
    const libraryUrl = import.meta.resolve(firstLibrary)
    const folder = libraryUrl.slice(0, libraryUrl.lastIndexOf('/node_modules/') + '/node_modules/'.length)
    return existingPath(new URL(name, folder))
  } catch {
    return null
  }
}

async function load(file: string, name: string): Promise<Asset> {
  const extension = file.slice(file.lastIndexOf('.') + 1)
  const contentType = CONTENT_TYPES[extension] ?? 'text/javascript; charset=utf-8'
  const isScript = contentType.startsWith('text/javascript')
  const source = readFileSync(file)
  const uncompressed = isScript
    ? Buffer.from(toBrowserScript(source.toString('utf8'), extension === 'ts', name))
    : source
  return { contentType, uncompressed, gzipped: await compress(uncompressed) }
}

/** Strips types and resolves library imports. URLs are relative, so that a proxy can serve them under any path. */
function toBrowserScript(source: string, isTyped: boolean, servedAs: string): string {
  const root = '../'.repeat(servedAs.split('/').length - 1) || './'
  const text = isTyped ? stripTypes(source) : source
  return text.replaceAll(/(\bfrom\s*|\bimport\s*\(?\s*)(['"])([^'".][^'"]*)\2/g, (match, prefix, quote, name) => {
    const library = LIBRARIES.get(name as string)
    return library === undefined ? match : `${prefix}${quote}${root}${LIBRARY_PATH}${library}${quote}`
  })
}

/** Suppresses Node's warning that type stripping is experimental, which would appear in a source checkout's log. */
function stripTypes(source: string): string {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return stripTypeScriptTypes(source)
  } finally {
    process.emitWarning = emitWarning
  }
}
